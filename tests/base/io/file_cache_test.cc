#include "base/io/file_cache.h"

#include <gtest/gtest.h>

#include <atomic>
#include <thread>
#include <vector>

#include "sim/sim_disk.h"

namespace torc {
namespace {
namespace file_cache_test {

/// Counts its open files, and refuses to open more than `most`.
class CountingDisk final : public ForwardingDisk {
  public:
    using ForwardingDisk::ForwardingDisk;
    Result<std::unique_ptr<File>> create(const std::string& path) override {
        if (open_files >= most) return fail(ErrorKind::refused, "too many open files");
        return counted(disk_.create(path));
    }
    Result<std::unique_ptr<File>> open(const std::string& path, bool writable) override {
        if (open_files >= most) return fail(ErrorKind::refused, "too many open files");
        return counted(disk_.open(path, writable));
    }

    std::atomic<int> open_files{0};
    int most = 1000;

  private:
    struct CountedFile final : ForwardingFile {
        CountedFile(std::unique_ptr<File> file, std::atomic<int>& all)
            : ForwardingFile(std::move(file)), count(all) {
            ++count;
        }
        ~CountedFile() override { --count; }
        std::atomic<int>& count;
    };
    Result<std::unique_ptr<File>> counted(Result<std::unique_ptr<File>> file) {
        if (!file) return file;
        return std::make_unique<CountedFile>(std::move(*file), open_files);
    }
};

class FileCacheTest : public ::testing::Test {
  protected:
    FileCacheTest() {
        EXPECT_TRUE(real_.make_directory("d"));
        cache_.set_limit(3);
    }
    static std::string path_of(size_t number) { return "d/" + std::to_string(number); }
    /// Each file holds its path, and isn't synced.
    void create_files(size_t count) {
        while (files_.size() < count) {
            const std::string path = path_of(files_.size());
            const std::string_view bytes = path;
            files_.push_back(cache_.create(path).value());
            ASSERT_TRUE(files_.back()->write_at(0, {&bytes, 1}));
        }
    }
    void open_files(size_t count) {
        create_files(count);
        for (size_t i = 0; i < count; ++i) files_[i] = cache_.open(path_of(i), false).value();
    }
    Result<std::string> contents(size_t number) {
        std::string bytes(10, '\0');
        const auto read = files_[number]->read_at(0, bytes);
        if (!read) return fail(read.error());
        return bytes.substr(0, *read);
    }

    SimDisk real_;
    CountingDisk counting_{real_};
    FileCache cache_{counting_};
    std::vector<std::unique_ptr<File>> files_;
};

TEST_F(FileCacheTest, ManyFilesShareFewDescriptors) {
    create_files(20);
    for (size_t i = 0; i < 20; ++i) {
        EXPECT_EQ(contents(i), path_of(i));
        EXPECT_EQ(counting_.open_files, 3);
    }
    files_.clear();
    EXPECT_EQ(counting_.open_files, 0);
}

TEST_F(FileCacheTest, ALackOfDescriptorsClosesFiles) {
    cache_.set_limit(100);
    counting_.most = 4;
    create_files(20);
    for (size_t i = 0; i < 20; ++i) EXPECT_EQ(contents(i), path_of(i));
}

TEST_F(FileCacheTest, AClosedFileIsNotReadWithoutWaiting) {
    real_.set_cache_hits(1);
    open_files(5);
    char byte = 0;
    EXPECT_FALSE(files_[0]->try_read_at(0, {&byte, 1}));
    EXPECT_TRUE(files_[4]->try_read_at(0, {&byte, 1}));
}

TEST_F(FileCacheTest, RemovedAndRenamedFilesStayReadableUpToTheLimit) {
    open_files(10);
    ASSERT_TRUE(cache_.remove(path_of(0)));
    ASSERT_TRUE(cache_.rename(path_of(1), path_of(2)));
    for (size_t i = 0; i < 10; ++i) EXPECT_EQ(contents(i), path_of(i));
    ASSERT_TRUE(cache_.remove(path_of(3)));
    ASSERT_TRUE(replace_file(cache_, path_of(3), "other"));
    EXPECT_EQ(contents(3).error().kind, ErrorKind::refused);
    EXPECT_EQ(counting_.open_files, 3);
}

TEST_F(FileCacheTest, AFileThatAnotherProgramRemovedIsNotFound) {
    open_files(5);
    ASSERT_TRUE(real_.remove(path_of(0)));
    EXPECT_EQ(contents(0).error().kind, ErrorKind::not_found);
}

TEST_F(FileCacheTest, TheOwnerLearnsOfAFailedSyncBeforeAClose) {
    for (uint64_t n = 1; n <= 3; ++n) {
        for (size_t i = 0; i < files_.size(); ++i) ASSERT_TRUE(cache_.remove(path_of(i)));
        files_.clear();
        cache_.set_limit(4);
        create_files(4);
        real_.fail_at(real_.operations() + n, ErrorKind::io, false);
        cache_.set_limit(1);
        for (size_t i = 0; i < 4; ++i) EXPECT_EQ(files_[i]->sync().has_value(), i != n - 1) << n << " " << i;
    }
}

TEST_F(FileCacheTest, ThreadsReadWhileFilesAreRemoved) {
    open_files(20);
    std::vector<std::jthread> readers;
    for (size_t step = 1; step <= 3; ++step)
        readers.emplace_back([this, step] {
            for (size_t i = 0; i < 2000; ++i) EXPECT_EQ(contents(i * step % 20), path_of(i * step % 20));
        });
    for (size_t i = 0; i < 3; ++i) EXPECT_TRUE(cache_.remove(path_of(i)));
}

}  // namespace file_cache_test
}  // namespace
}  // namespace torc
