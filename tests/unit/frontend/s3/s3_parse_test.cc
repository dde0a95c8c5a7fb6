#include "scripted_server.hh"

extern "C" {
#include "frontend/s3/s3_page.h"
#include "frontend/s3/s3_sign.h"
#include "frontend/s3/s3_url.h"
}

namespace
{

/* The examples of "Signature Calculations for the Authorization Header" in S3's API reference. */
TEST(S3Sign, gives_the_signatures_that_aws_publishes)
{
    static const s3_credentials c = {"AKIAIOSFODNN7EXAMPLE", "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY", "",
                                     "us-east-1"};
    const struct {
        const char *signature, *method, *target, *hash, *range, *date, *storage_class;
    } examples[] = {
        {"f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41", "GET", "/test.txt", S3_EMPTY_SHA256,
         "bytes=0-9"},
        {"fea454ca298b7da1c68078a5d1bdbfbbe0d65c699e0f91ac7a200a0136783543", "GET", "/?lifecycle=", S3_EMPTY_SHA256},
        {"34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7", "GET", "/?max-keys=2&prefix=J",
         S3_EMPTY_SHA256},
        {"98ad721746da40c64f1a55b78f14c238d841ea1380cd77a1b5971af0ece108bd", "PUT", "/test%24file.text",
         "44ce7dd67c959e0d3524ffac1771dfbba87d2b6b4b4e99e42034a8b803f8b072", "", "Fri, 24 May 2013 00:00:00 GMT",
         "REDUCED_REDUNDANCY"},
    };
    for (const auto &x : examples) {
        SCOPED_BUF(out, 1000);
        const char *date = "20130524T000000Z";
        const s3_field fields[] = {
            {"date", slice_str(x.date)},     {"host", slice_str("examplebucket.s3.amazonaws.com")},
            {"range", slice_str(x.range)},   {"x-amz-content-sha256", slice_str(x.hash)},
            {"x-amz-date", slice_str(date)}, {"x-amz-storage-class", slice_str(x.storage_class)}};
        const s3_signed_request r = {x.method, slice_str(x.target), fields, std::size(fields), date, x.hash};
        EXPECT_EQ(s3_sign(&c, &r, &out), OK);
        EXPECT_PRED2(has, text_of(out), x.signature);
    }
}

/* Its parts, or the reason. */
std::string url_of(const std::string &text)
{
    SCOPED_BUF(why, 1000);
    s3_url u;
    if (s3_url_parse(slice_of(text), &u, &why) != OK) {
        return text_of(why);
    }
    return std::to_string(u.port) + "|" + u.host + "|" + u.authority + "|" + u.bucket + "|" + u.prefix;
}

TEST(S3Url, is_taken_apart)
{
    EXPECT_EQ(url_of("HTTPS://s3.test:443/b//"), "443|s3.test|s3.test|b|");
    EXPECT_EQ(url_of("http://[::1]:9000/b/a b+%25/ä@c/"), "9000|::1|[::1]:9000|b|a b+%/ä@c/");
}

TEST(S3Url, a_bad_one_is_explained_but_not_quoted)
{
    const char *cases[][2] = {{"s3://b/SECRET", "s3.REGION"},
                              {"SECRET", "form"},
                              {"https://a:SECRET@h/b", "credentials file"},
                              {"https://a:SECRET/x@h/b", "credentials file"},
                              {"https://SECRET@h/b", "credentials file"},
                              {"https://h/b?SECRET", "must not contain"},
                              {"https://h/", "no bucket"},
                              {"https://", "endpoint"},
                              {"https://h/../b", "bucket"},
                              {"https://h/b/./c", "segment"},
                              {"https://h/b/c/%2e%2E", "segment"},
                              {"https://h/b//c", "segment"},
                              {"https://h/b/5%", "%25"},
                              {"https://h/b/%0a", "control"},
                              {"https://h/b/%ff", "UTF-8"}};
    for (const auto &[text, reason] : cases) {
        EXPECT_PRED2(has, url_of(text), reason);
        EXPECT_FALSE(has(url_of(text), "SECRET"));
    }
    for (size_t n = 1020; n < 1030; n++) {
        EXPECT_EQ(has(url_of("http://h/b/" + std::string(n, 'a')), "too long"), n > 1022);
    }
}

/* Its settings, or the reason. */
std::string credentials_of(const std::string &text)
{
    SCOPED_BUF(why, 1000);
    s3_credentials c;
    if (s3_credentials_parse(slice_of(text), &c, &why) != OK) {
        return text_of(why);
    }
    return std::string(c.key_id) + "|" + c.secret + "|" + c.token + "|" + c.region + "|" + c.addressing_style;
}

TEST(S3Credentials, only_the_default_profile_counts)
{
    const std::string text =
        "\xef\xbb\xbf[default] ; ours\r\n# a comment\r\nAWS_ACCESS_KEY_ID=id # new\r\n"
        "s3 =\r\n  addressing_style = virtual\r\nsts =\r\n  region = other\r\n"
        "aws_secret_access_key = SECRET#=\r\naws_session_token = t==\r\n[other]\r\nregion = x\r\n?";
    EXPECT_EQ(credentials_of(text), "id|SECRET#=|t==|us-east-1|virtual");
    for (size_t n = 0; n < text.size(); n++) {
        const std::string result = credentials_of(text.substr(0, n));
        EXPECT_TRUE(has(result, "id|S") || !has(result, "SECRET")) << result;
    }
    EXPECT_EQ(credentials_of("[default]\nSECRET"), "line 2 is not NAME = VALUE");
    EXPECT_PRED2(has, credentials_of("[default]\nregion = a/b"), "region is not valid");
    EXPECT_PRED2(has, credentials_of("[default]\nregion = " + std::string(64, 'a')), "region is not valid");
}

TEST(S3Credentials, a_proxy_password_may_contain_comment_characters)
{
    const std::pair<std::string, const char *> cases[] = {
        {"#a=b", "#a=b"},     {";a ; old", ";a"}, {"\"a #b \" # \"old\"", "a #b "},
        {"\"a\"b", "\"a\"b"}, {"\"", "\""},       {"", ""}};
    for (const auto &[written, password] : cases) {
        const std::string text =
            "[default]\nproxy_password = " + written + "\r\naws_access_key_id = a\naws_secret_access_key = b";
        SCOPED_BUF(why, 200);
        s3_credentials c;
        ASSERT_EQ(s3_credentials_parse(slice_of(text), &c, &why), OK) << written;
        EXPECT_STREQ(c.proxy_password, password);
    }
}

TEST(S3Credentials, an_error_says_what_to_correct)
{
    EXPECT_PRED2(has, credentials_of("[default]\nuse_proxy = never"), "must be true or false");
    EXPECT_PRED2(has, credentials_of("[default]\nregion = \"a\""), "remove the quotes");
    EXPECT_PRED2(has, credentials_of("[default]\nproxy_password = " + std::string(256, 'a')), "longer than 255 bytes");
}

/* Its items and its token, or the error. */
std::string page_of(const std::string &text)
{
    SCOPED_BUF(token, 100);
    std::string items;
    const auto visit = [](void *ctx, const bucket_item *item) {
        *static_cast<std::string *>(ctx) += item->key + ("=" + std::to_string(item->bytes)) + "|";
        return OK;
    };
    const bucket_listing listing = {"p/", false, visit, &items};
    const err e = s3_page_read(slice_of(text), &listing, &token);
    return e == OK ? items + text_of(token) : err_name(e);
}

TEST(S3Page, only_a_whole_and_valid_page_counts)
{
    const std::string text =
        "<?xml version='1.0'?>\n<ListBucketResult\nxmlns='http://a/'><Prefix>p/</Prefix><Marker/>\n"
        "<Contents><Size>7</Size><Key>p/a&amp;&#xe4; </Key></Contents><!-- <Contents> -->"
        "<CommonPrefixes><Prefix>p/f/</Prefix></CommonPrefixes><IsTruncated>true</IsTruncated>"
        "<NextContinuationToken>&lt;t</NextContinuationToken>\n</ListBucketResult>";
    EXPECT_EQ(page_of(text), "p/a&ä =7|p/f/=0|<t");
    for (size_t n = 0; n < text.size(); n++) {
        EXPECT_EQ(page_of(text.substr(0, n)), "ERR_INVAL") << n;
    }
    const char *damages[][2] = {{"p/a", "q/a"}, {"7", "-7"},  {"&amp;", "&#0;"},
                                {"&lt;t", ""},  {"true", ""}, {"</Contents>", ""}};
    for (const auto &[from, to] : damages) {
        EXPECT_EQ(page_of(std::string(text).replace(text.find(from), strlen(from), to)), "ERR_INVAL") << from;
    }
}

} // namespace
