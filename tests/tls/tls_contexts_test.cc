#include "tls/tls_contexts.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

#include "tests/tls/certificates.h"

namespace torc {
namespace {

using testing::HasSubstr;

class TlsContextsTest : public testing::Test, public Clock {
  protected:
    TlsContextsTest() {
        files_.make("server");
        files_.make("client");
    }
    void load(std::vector<std::string> more) {
        more.insert(more.begin(), {"--tls-cert-file", files_.file("server.crt"), "--tls-key-file",
                                   files_.file("server.key"), "--tls-ca-cert-file", files_.authority()});
        ASSERT_TRUE(config_.load(more));
    }
    void open(std::vector<std::string> more = {}) {
        more.insert(more.end(), {"--tls-port", "6380"});
        load(std::move(more));
        ASSERT_TRUE(contexts_.open());
        contexts_.watch_directives();
    }
    bool reloads_within(int seconds) {
        const auto before = contexts_.for_accepting();
        for (int i = 0; i < seconds; ++i) contexts_.reload_changed_files();
        return contexts_.for_accepting() != before;
    }
    /// Renames, so that the change shows however coarse the file system's times are.
    void replace(const std::string& name, const std::string& by) {
        std::filesystem::rename(files_.file(by), files_.file(name));
    }
    int64_t wall_us() const override { return system_clock().wall_us() + ahead_s_ * 1'000'000; }
    int64_t monotonic_ns() const override { return 0; }

    int64_t ahead_s_ = 0;
    TestCertificates files_;
    Config config_;
    TlsContexts contexts_{config_, *this};
};

TEST_F(TlsContextsTest, NothingIsReadUntilTlsIsWanted) {
    load({"--tls-cert-file", "/missing"});
    EXPECT_FALSE(contexts_.are_wanted());
    EXPECT_TRUE(contexts_.renew());
    EXPECT_EQ(contexts_.for_accepting(), nullptr);
    ASSERT_TRUE(config_.set({{"tls-replication", "yes"}}));
    EXPECT_TRUE(contexts_.are_wanted());
    EXPECT_THAT(contexts_.renew().error().message, HasSubstr("/missing"));
}

TEST_F(TlsContextsTest, SettingTheSameFileAgainReadsItAnew) {
    load({"--tls-port", "6380"});
    ASSERT_TRUE(contexts_.renew());
    contexts_.watch_directives();
    const auto before = contexts_.for_accepting();
    ASSERT_TRUE(config_.set({{"tls-cert-file", files_.file("server.crt")}}));
    const auto after = contexts_.for_accepting();
    EXPECT_NE(after, before);
    ASSERT_TRUE(config_.set({{"tls-ciphers", ""}}));  // no file, and nothing new
    EXPECT_EQ(contexts_.for_accepting(), after);
}

TEST_F(TlsContextsTest, AnErrorLeavesAllAsItWas) {
    load({"--tls-port", "6380"});
    ASSERT_TRUE(contexts_.renew());
    contexts_.watch_directives();
    const auto before = contexts_.for_accepting();
    EXPECT_FALSE(config_.set({{"tls-client-cert-file", files_.file("client.crt")}}));  // without its key
    EXPECT_FALSE(config_.set({{"tls-ca-cert-file", ""}}));
    EXPECT_EQ(contexts_.for_accepting(), before);
    EXPECT_EQ(config_.text("tls-ca-cert-file"), files_.authority());
    EXPECT_TRUE(config_.set({{"tls-client-cert-file", files_.file("client.crt")},
                             {"tls-client-key-file", files_.file("client.key")}}));
}

TEST_F(TlsContextsTest, WhoAsksNobodyForCertificatesNeedsNoAuthority) {
    load({"--tls-port", "6380", "--tls-ca-cert-file", ""});
    EXPECT_THAT(contexts_.renew().error().message, HasSubstr("tls-auth-clients no"));
    ASSERT_TRUE(config_.set({{"tls-auth-clients", "no"}}));
    EXPECT_TRUE(contexts_.renew());
}

TEST_F(TlsContextsTest, ChangedFilesAreLoadedOnceTheyRest) {
    open();
    EXPECT_FALSE(reloads_within(5));
    const auto peers = contexts_.for_accepting_peers(), connecting = contexts_.for_connecting();
    replace("server.crt", "client.crt");
    EXPECT_FALSE(reloads_within(1));
    replace("server.key", "client.key");
    EXPECT_FALSE(reloads_within(1));
    EXPECT_FALSE(contexts_.facts().is_reload_failing);
    EXPECT_TRUE(reloads_within(1));
    EXPECT_NE(contexts_.for_accepting_peers(), peers);
    EXPECT_NE(contexts_.for_connecting(), connecting);
    EXPECT_EQ(contexts_.facts().certificates.front().serial, "03");
    EXPECT_FALSE(reloads_within(5));
}

TEST_F(TlsContextsTest, NoPartOfAFileReplacesTheWholeOne) {
    open();
    replace("server.key", "client.key");
    std::string whole;
    std::getline(std::ifstream(files_.file("client.crt")), whole, '\0');
    for (size_t size = 0; size + 1 < whole.size(); size += 7) {
        std::ofstream(files_.file("server.crt")) << whole.substr(0, size);
        ASSERT_FALSE(reloads_within(2)) << size;
        ASSERT_TRUE(contexts_.facts().is_reload_failing) << size;
    }
    replace("server.crt", "client.crt");
    EXPECT_TRUE(reloads_within(2));
    EXPECT_FALSE(contexts_.facts().is_reload_failing);
}

TEST_F(TlsContextsTest, ACertificateIsRetriedUntilItIsValid) {
    open();
    replace("server.crt", "client.crt");
    replace("server.key", "client.key");
    ahead_s_ = -600;
    EXPECT_FALSE(reloads_within(3));
    ahead_s_ = 0;
    EXPECT_TRUE(reloads_within(1));
}

TEST_F(TlsContextsTest, TheIntervalDelaysOrPreventsAReload) {
    open({"--tls-auto-reload-interval", "0"});
    replace("server.crt", "client.crt");
    replace("server.key", "client.key");
    EXPECT_FALSE(reloads_within(100));
    ASSERT_TRUE(config_.set({{"tls-auto-reload-interval", "60"}}));
    EXPECT_FALSE(reloads_within(60));
    EXPECT_TRUE(reloads_within(1));
}

TEST_F(TlsContextsTest, AFaultThatIsThereAlreadyStopsNeitherTheStartNorOtherChanges) {
    open({"--tls-ca-cert-dir", files_.file("authorities")});
    ahead_s_ = 7200;  // all certificates have expired
    EXPECT_TRUE(config_.set({{"tls-auth-clients", "optional"}}));
    EXPECT_FALSE(config_.set({{"tls-ca-cert-dir", files_.file("others")}}));

    std::filesystem::create_directory(files_.file("authorities"));
    std::filesystem::copy(files_.authority(), files_.file("authorities/0123abcd.0"));
    EXPECT_TRUE(reloads_within(2));
    std::filesystem::remove_all(files_.file("authorities"));
    EXPECT_FALSE(reloads_within(2));
}

}  // namespace
}  // namespace torc
