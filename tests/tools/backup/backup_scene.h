// A node with an archive, and a backup of it on the same simulated disk. It does what BackupWriter does,
// without sockets.
#pragma once

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "tests/engine/archive/archived_store.h"
#include "tools/backup/backup_files.h"
#include "tools/backup/chain_plan.h"
#include "tools/backup/file_copier.h"
#include "tools/backup/moments.h"

namespace torc {

class LocalArchive final : public ArchiveSource {
  public:
    LocalArchive(Disk& disk, std::string directory) : disk_(disk), directory_(std::move(directory)) {}

    Result<std::string> read(uint64_t chain, const std::string& name, uint64_t offset,
                             uint64_t bytes) override {
        if (reads_left-- == 0) return fail(ErrorKind::io, "the connection was lost");
        return range(chain, name, offset, bytes);
    }
    Result<uint64_t> hash(uint64_t chain, const std::string& name, uint64_t offset, uint64_t bytes) override {
        ++hashes;
        return hash_of_block(range(chain, name, offset, bytes).value());
    }

    int64_t reads_left = INT64_MAX;
    int hashes = 0;

  private:
    Result<std::string> range(uint64_t chain, const std::string& name, uint64_t offset, uint64_t bytes) {
        const auto all = read_file(disk_, path_in(archive_folder(directory_, chain), name));
        return all ? Result<std::string>(all->substr(offset, bytes)) : all;
    }

    Disk& disk_;
    std::string directory_;
};

class BackupScene : public ::testing::Test {
  protected:
    static constexpr const char* kBackup = "backup";

    void SetUp() override {
        context.on_warning = [this](const std::string& warning) { warnings.push_back(warning); };
        ASSERT_TRUE(backup_disk.make_directory(kBackup));
        node.start();
    }

    /// One run, which compares all files by their hashes.
    Result<CopyCounts> back_up() {
        Catalog next = load_catalog(backup_disk, kBackup).value_or(Catalog());
        EXPECT_TRUE(node.seal());
        if (needs_new_base(next, node.archive->history())) {
            EXPECT_TRUE(node.seal(true));
        }
        ChainPlan plan = plan_chains(next, node.archive->history(), "host:1");
        FileCopier copier(context, 0, [] {});
        for (std::optional<CatalogChain>* planned : {&plan.extended, &plan.added}) {
            if (!planned->has_value()) continue;
            CatalogChain& chain = planned->value();
            std::vector<ChainFile> files = chain.chain.files();
            std::erase_if(files,
                          [&chain](const ChainFile& file) { return chain.checksums.contains(file.name); });
            if (const auto copied = copier.copy(source, chain, files, {}); !copied)
                return fail(copied.error());
        }
        apply_plan(next, std::move(plan));
        if (const auto stored = store_catalog(backup_disk, kBackup, next, true); !stored)
            return fail(stored.error());
        return copier.counts();
    }
    Catalog catalog() { return load_catalog(backup_disk, kBackup).value(); }

    /// `time_ms`: that of a run.
    Result<MiniStore::Contents> restore(int64_t time_ms) {
        const Catalog loaded = catalog();
        const auto moment = moment_at(loaded, time_ms);
        if (!moment) return fail(moment.error());
        auto files = files_at(backup_disk, kBackup, *moment->chains.front(), time_ms);
        if (!files) return fail(files.error());
        for (const auto& [file, segment] : files->log) {
            files->base.manifest.segments.push_back(
                {segment.id, segment.bytes, segment.lowest_lsn, segment.highest_lsn});
            files->base_files.push_back(file);
        }
        const std::string copy = "restored" + std::to_string(++restores);
        EXPECT_TRUE(backup_disk.make_directory(copy));
        for (const MomentFile& file : files->base_files)
            EXPECT_TRUE(backup_disk.hard_link(file.path, path_in(copy, file.name)));
        EXPECT_TRUE(store_manifest(backup_disk, copy, files->base.manifest));
        MiniStore opened(backup_disk, clock, copy);
        EXPECT_TRUE(opened.open());
        return opened.contents();
    }

    SimDisk node_disk, backup_disk;
    SimClock clock;
    ArchivedStore node{node_disk, clock};
    LocalArchive source{node_disk, MiniStore::kPath};
    CopyContext context{backup_disk, clock, kBackup, {}};
    std::vector<std::string> warnings;
    int restores = 0;
};

}  // namespace torc
