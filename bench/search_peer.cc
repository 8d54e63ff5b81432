// Makes the vectors of bench/search, and measures hnswlib on them. That script compiles this file for the
// processor at hand. A file of vectors holds floats, and each vector has the length 1.
//
//   search-peer project DIMENSIONS COUNT < IMAGES > VECTORS
//   search-peer nearest DIMENSIONS VECTORS QUERIES
//   search-peer hnswlib DIMENSIONS VECTORS QUERIES EF...
//
// project multiplies images of 784 bytes by a fixed random matrix. Once all are used, it blends two of them.
// nearest prints a line for each query, with the numbers of its ten nearest vectors.
// hnswlib prints the CPU seconds and resident bytes of the build. For each EF it then prints the CPU seconds
// per query, and lines like those of nearest.
#include <hnswlib/hnswlib.h>
#include <unistd.h>

#include <algorithm>
#include <cmath>
#include <cstdio>
#include <ctime>
#include <exception>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <iterator>
#include <queue>
#include <random>
#include <span>
#include <string>
#include <vector>

namespace {

constexpr size_t kPixels = 784, kHits = 10, kLinks = 16, kEfConstruction = 200, kTurns = 3;

/// Distances and numbers, with the farthest on top.
using Hits = std::priority_queue<std::pair<float, hnswlib::labeltype>>;

class Vectors {
  public:
    Vectors(const std::string& path, size_t dimensions)
        : dimensions_(dimensions), floats_(std::filesystem::file_size(path) / sizeof(float)) {
        std::ifstream(path, std::ios::binary)
            .read(reinterpret_cast<char*>(floats_.data()), std::ssize(std::as_bytes(std::span(floats_))));
    }

    size_t dimensions() const { return dimensions_; }
    size_t size() const { return floats_.size() / dimensions_; }
    const float* operator[](size_t number) const { return &floats_[number * dimensions_]; }

  private:
    size_t dimensions_;
    std::vector<float> floats_;
};

double cpu_seconds() {
    return static_cast<double>(std::clock()) / CLOCKS_PER_SEC;
}

long resident_bytes() {
    long all_pages = 0, resident_pages = 0;
    std::ifstream("/proc/self/statm") >> all_pages >> resident_pages;
    return resident_pages * sysconf(_SC_PAGESIZE);
}

void print(std::vector<Hits> answers) {
    for (Hits& hits : answers) {
        for (; !hits.empty(); hits.pop()) std::cout << hits.top().second << ' ';
        std::cout << '\n';
    }
}

void project(size_t dimensions, size_t count) {
    const std::vector<unsigned char> pixels(std::istreambuf_iterator<char>(std::cin), {});
    const size_t images = pixels.size() / kPixels;
    std::mt19937_64 random(1);  // NOLINT(bugprone-random-generator-seed): each call needs the same matrix
    std::normal_distribution<float> normal;
    std::vector<float> matrix(kPixels * dimensions), sum(dimensions);
    for (float& element : matrix) element = normal(random);

    const auto add = [&](size_t image, float share) {
        for (size_t pixel = 0; pixel < kPixels; ++pixel) {
            const float weight = share * static_cast<float>(pixels[image * kPixels + pixel]);
            if (weight == 0) continue;
            for (size_t i = 0; i < dimensions; ++i) sum[i] += weight * matrix[pixel * dimensions + i];
        }
    };
    for (size_t number = 0; number < count; ++number) {
        std::ranges::fill(sum, 0);
        add(number % images, 1);
        if (number >= images) add(random() % images, 0.5);
        float square = 0;
        for (const float element : sum) square += element * element;
        for (float& element : sum) element /= std::sqrt(square);
        std::cout.write(reinterpret_cast<const char*>(sum.data()), std::ssize(std::as_bytes(std::span(sum))));
    }
}

void scan(const Vectors& vectors, const Vectors& queries) {
    constexpr size_t kCachedVectors = 64;
    hnswlib::InnerProductSpace space(vectors.dimensions());
    const auto distance = space.get_dist_func();
    std::vector<Hits> answers(queries.size());
    for (size_t first = 0; first < vectors.size(); first += kCachedVectors) {
        for (size_t query = 0; query < queries.size(); ++query) {
            Hits& hits = answers[query];
            for (size_t number = first; number < std::min(first + kCachedVectors, vectors.size()); ++number) {
                const float away = distance(queries[query], vectors[number], space.get_dist_func_param());
                if (hits.size() < kHits || away < hits.top().first) hits.emplace(away, number);
                if (hits.size() > kHits) hits.pop();
            }
        }
    }
    print(std::move(answers));
}

void measure(const Vectors& vectors, const Vectors& queries, std::span<const std::string> efs) {
    hnswlib::InnerProductSpace space(vectors.dimensions());
    const long bytes_before = resident_bytes();
    const double began = cpu_seconds();
    hnswlib::HierarchicalNSW<float> graph(&space, vectors.size(), kLinks, kEfConstruction);
    for (size_t number = 0; number < vectors.size(); ++number) graph.addPoint(vectors[number], number);
    std::cout << cpu_seconds() - began << ' ' << resident_bytes() - bytes_before << '\n';

    for (const std::string& ef : efs) {
        graph.setEf(std::stoul(ef));
        std::vector<Hits> answers(queries.size());
        std::vector<double> turns(kTurns);
        for (double& seconds : turns) {
            const double before = cpu_seconds();
            for (size_t query = 0; query < queries.size(); ++query)
                answers[query] = graph.searchKnn(queries[query], kHits);
            seconds = cpu_seconds() - before;
        }
        std::ranges::sort(turns);
        std::cout << turns[kTurns / 2] / static_cast<double>(queries.size()) << '\n';
        print(std::move(answers));
    }
}

void run(std::span<const std::string> words) {
    if (words.size() == 3 && words[0] == "project")
        return project(std::stoul(words[1]), std::stoul(words[2]));
    if (words.size() < 4) throw std::runtime_error("see the head of bench/search_peer.cc");
    const Vectors vectors(words[2], std::stoul(words[1])), queries(words[3], vectors.dimensions());
    words[0] == "nearest" ? scan(vectors, queries) : measure(vectors, queries, words.subspan(4));
}

}  // namespace

int main(int argc, char** argv) {
    try {
        std::ios::sync_with_stdio(false);
        run(std::vector<std::string>(argv + 1, argv + argc));
        return 0;
    } catch (const std::exception& failure) {
        std::fprintf(stderr, "search-peer: %s\n", failure.what());
        return 2;
    }
}
