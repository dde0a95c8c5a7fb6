/* The senders that frontends keep in the directory for SRS (frontend/sign/srs_senders.c). They expire, are renewed, and
 * new ones remove their expired neighbours. */
extern "C" {
#include "proto/schema/setting.pb-c.h"
}

#include "../storage/wire.h"
#include "post.h"

namespace post
{

constexpr int64_t LASTING_S = 29 * 86400; /* no clock of a run gets so far */
constexpr uint64_t SHORT_S = 10;

static std::string sender_of(const std::string &token)
{
    return token + "@far.test";
}

/* Only a short-lived one that was acknowledged is renewed, so no late request can shorten its life again. */
void Post::keep_srs_sender(Device *d)
{
    std::string token = "t" + std::to_string(below(UINT32_MAX));
    auto known = srs_senders_.lower_bound(token);
    bool renews = known != srs_senders_.end() && known->second == SrsSender::SHORT && chance(30);
    bool lasts = renews || chance(30);
    token = renews ? known->first : token;
    srs_senders_[token] = SrsSender::UNKNOWN;
    std::string address = sender_of(token);
    Pb__SrsSender value = PB__SRS_SENDER__INIT;
    Pb__Setting setting = PB__SETTING__INIT;
    Pb__OpSettingSet op = PB__OP_SETTING_SET__INIT;
    value.address = address.data();
    value.expires_s = static_cast<int64_t>(wall_ms() / 1000 + below(SHORT_S)) + (lasts ? LASTING_S : 0);
    setting.kind = PB__SETTING_KIND__SETTING_SRS_SENDER;
    setting.name = token.data();
    setting.srs_sender = &value;
    op.setting = &setting;
    CallRef c = call(d, METHOD_SETTING_SET, &op.base);
    c->shard = 0;
    c->account = 0;
    c->done = [this, d, token, lasts](const Answer &r, Span) {
        d->busy = false;
        EXPECT_TRUE(r.status == OK || r.status == ERR_TIMEOUT) << "an SRS sender was refused: " << err_name(r.status);
        if (r.status == OK) {
            srs_senders_[token] = lasts ? SrsSender::LASTING : SrsSender::SHORT;
        }
    };
    d->busy = true;
    start(c);
}

void Post::check_srs_senders()
{
    for (const auto &[token, life] : srs_senders_) {
        Pb__ReadSettings op = PB__READ_SETTINGS__INIT;
        op.kind = PB__SETTING_KIND__SETTING_SRS_SENDER;
        op.name = mail::text(token);
        Call c;
        Answer r;
        c.method = METHOD_SETTINGS;
        c.op = mail::pack(&op.base);
        enum err e = read(leader_of(0), c, &r);
        ASSERT_TRUE(e == OK || e == ERR_NOTFOUND) << err_name(e);
        mail::Msg<Pb__ReadSettingsResult> found(&pb__read_settings_result__descriptor, r.meta);
        if (found->n_settings > 0) {
            EXPECT_EQ(found->settings[0]->srs_sender->address, sender_of(token));
        }
        EXPECT_FALSE(life == SrsSender::LASTING && found->n_settings == 0) << "the SRS sender " << token << " is lost";
        happened["SRS senders kept"] += life == SrsSender::LASTING;
        happened["SRS senders removed"] += life == SrsSender::SHORT && found->n_settings == 0;
    }
}

} // namespace post
