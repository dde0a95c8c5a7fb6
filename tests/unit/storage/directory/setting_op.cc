#include "tests/unit/storage/directory/setting_op.hh"

SettingOp::SettingOp(Pb__SettingKind kind, const std::string &named, size_t padding) : name(named), text(padding, 'x')
{
    route.helo = text.data();
    identities.grants = &route.helo;
    identities.n_grants = 1;
    setting.kind = kind;
    setting.name = name.data();
    setting.dkim = kind == PB__SETTING_KIND__SETTING_DKIM ? &dkim : nullptr;
    setting.identities = kind == PB__SETTING_KIND__SETTING_IDENTITIES ? &identities : nullptr;
    setting.limits = kind == PB__SETTING_KIND__SETTING_LIMITS ? &limits : nullptr;
    setting.route = kind == PB__SETTING_KIND__SETTING_ROUTE ? &route : nullptr;
    setting.sts = kind == PB__SETTING_KIND__SETTING_STS ? &sts : nullptr;
    setting.recipients = kind == PB__SETTING_KIND__SETTING_RECIPIENTS ? &recipients : nullptr;
    setting.senders = kind == PB__SETTING_KIND__SETTING_SENDERS ? &senders : nullptr;
    entry.error = text.data();
    names.names = &first_entry;
    names.n_names = 1;
    setting.acme_domain = kind == PB__SETTING_KIND__SETTING_ACME_DOMAIN ? &names : nullptr;
    setting.acme_host = kind == PB__SETTING_KIND__SETTING_ACME_HOST ? &names : nullptr;
    setting.acme_account = kind == PB__SETTING_KIND__SETTING_ACME_ACCOUNT ? &account : nullptr;
    setting.acme_challenges = kind == PB__SETTING_KIND__SETTING_ACME_CHALLENGES ? &challenges : nullptr;
    setting.acme_lease = kind == PB__SETTING_KIND__SETTING_ACME_LEASE ? &lease : nullptr;
    setting.report_lease = kind == PB__SETTING_KIND__SETTING_REPORT_LEASE ? &lease : nullptr;
    setting.backup = kind == PB__SETTING_KIND__SETTING_BACKUP ? &backup : nullptr;
    setting.vacation = kind == PB__SETTING_KIND__SETTING_VACATION ? &vacation : nullptr;
    setting.has_scripts = kind == PB__SETTING_KIND__SETTING_HAS_SCRIPTS ? &mark : nullptr;
    setting.sieve_global = kind == PB__SETTING_KIND__SETTING_SIEVE_GLOBAL ? &globals : nullptr;
    setting.srs_sender = kind == PB__SETTING_KIND__SETTING_SRS_SENDER ? &srs_sender : nullptr;
    setting.recovery = kind == PB__SETTING_KIND__SETTING_RECOVERY ? &recovery : nullptr;
    setting.leaver = kind == PB__SETTING_KIND__SETTING_LEAVER ? &leaver : nullptr;
    setting.link_rate = kind == PB__SETTING_KIND__SETTING_LINK_RATE ? &link_rate : nullptr;
    setting.public_profile = kind == PB__SETTING_KIND__SETTING_PUBLIC ? &profile : nullptr;
    setting.brand = kind == PB__SETTING_KIND__SETTING_BRAND ? &brand : nullptr;
    setting.sharing = kind == PB__SETTING_KIND__SETTING_SHARING ? &sharing : nullptr;
    setting.new_namespace = kind == PB__SETTING_KIND__SETTING_NAMESPACE ? &new_namespace : nullptr;
    setting.source = kind == PB__SETTING_KIND__SETTING_SOURCE ? &source : nullptr;
    setting.totp = kind == PB__SETTING_KIND__SETTING_TOTP ? &totp : nullptr;
    setting.display_name = kind == PB__SETTING_KIND__SETTING_DISPLAY_NAME ? &display_name : nullptr;
    setting.api_job = kind == PB__SETTING_KIND__SETTING_API_JOB ? &api_job : nullptr;
    setting.claims = kind == PB__SETTING_KIND__SETTING_CLAIMS ? &claims : nullptr;
    setting.journal = kind == PB__SETTING_KIND__SETTING_JOURNAL ? &journal : nullptr;
    setting.journal_target = kind == PB__SETTING_KIND__SETTING_JOURNAL_TARGET ? &journal : nullptr;
    setting.access = kind == PB__SETTING_KIND__SETTING_ACCESS ? &access : nullptr;
    setting.autoexpunge = kind == PB__SETTING_KIND__SETTING_AUTOEXPUNGE ? &autoexpunge : nullptr;
    logins.names = &login;
    logins.n_names = 1;
    setting.login_names = kind == PB__SETTING_KIND__SETTING_LOGIN_NAMES ? &logins : nullptr;
    op.setting = &setting;
}
