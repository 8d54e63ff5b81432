// The pages of one large value in a workspace: those that were fetched, and copies of those that commands
// have changed. A page that hasn't been fetched becomes a want, and PageIsCold is thrown.
//
// Thread rule: the executor's thread.
#pragma once

#include "keyspace/workspace/fetched_data.h"
#include "types/common/page_set.h"

namespace torc {

class PrivatePages final : public PageSet {
  public:
    /// For a value that was created in the workspace.
    explicit PrivatePages(uint64_t collection) : collection_(collection) {}
    /// For a fetched key with a paged cell.
    PrivatePages(FetchedData& fetched, std::string name, const FetchedData::Key& key);

    uint64_t collection() const override { return collection_; }
    std::string_view read(PageNumber page) override;
    std::string& edit(PageNumber page) override;
    std::string& make(PageNumber page) override;
    void erase(PageNumber page) override;
    void throw_damaged() override;
    uint64_t random_seed() override;
    bool is_at_hand(PageNumber page) override;
    void fetch_too(PageNumber page) override;

    void fetch_all();
    /// The pages of a copy of the value.
    PrivatePages copy_as(uint64_t collection) const;

    /// The fetched key whose value these pages and this record are, if neither has changed.
    std::optional<StepKey> unchanged_source(std::string_view record) const;
    /// About the bytes of the value.
    uint64_t weight() const;

    /// A command that was interrupted may have left its changes half done. They are undone, so that later
    /// commands find the pages that they lack. If it has stored a record, which may need them, all later
    /// reads throw instead.
    void end_command(bool was_interrupted, bool has_stored);

  private:
    using OwnPages = std::unordered_map<PageNumber, std::optional<std::string>>;

    bool is_missing(PageNumber page) const;
    std::optional<std::string>& change(PageNumber page);

    uint64_t collection_ = 0;
    FetchedData* fetched_ = nullptr;
    std::string name_;
    const FetchedData::Key* base_ = nullptr;
    PageNumber base_bound_ = 0;
    OwnPages own_;
    /// The pages that the running command has changed, with their earlier entries in `own_`.
    std::map<PageNumber, std::optional<OwnPages::mapped_type>> undo_;
    bool is_torn_ = false;
};

}  // namespace torc
