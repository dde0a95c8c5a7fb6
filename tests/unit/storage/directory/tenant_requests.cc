#include "tests/unit/storage/directory/tenant_requests.h"

namespace tenant_requests
{

Request tenant_set(std::string name, uint64_t version, Terms terms, bool remove)
{
    Pb__TenantLimits limits = PB__TENANT_LIMITS__INIT;
    Pb__Tenant t = PB__TENANT__INIT;
    Pb__OpTenantSet op = PB__OP_TENANT_SET__INIT;
    limits.domains = terms.domains;
    limits.users = terms.users;
    limits.aliases = terms.aliases;
    limits.quota_bytes = terms.quota_bytes;
    t.name = name.data();
    t.version = version;
    t.suspended = terms.suspended;
    t.external_id = terms.external_id.data();
    t.limits = &limits;
    op.tenant = &t;
    op.remove = remove;
    return request(METHOD_TENANT_SET, op);
}

Request domain_set(std::string name, bool remove)
{
    Pb__OpDomainSet op = PB__OP_DOMAIN_SET__INIT;
    op.name = name.data();
    op.remove = remove;
    return request(METHOD_DOMAIN_SET, op);
}

Request domain_give(std::string name, uint64_t tenant, bool only_new, std::string spelling)
{
    char *spellings[] = {spelling.data()};
    Pb__DomainOwner owner = PB__DOMAIN_OWNER__INIT;
    Pb__OpDomainSet op = PB__OP_DOMAIN_SET__INIT;
    owner.tenant = tenant;
    owner.only_new = only_new;
    owner.spellings = spellings;
    owner.n_spellings = !spelling.empty();
    op.name = name.data();
    op.owner = &owner;
    return request(METHOD_DOMAIN_SET, op);
}

Request domain_order(std::string name, uint64_t tenant, std::string token)
{
    Pb__DomainOwner owner = PB__DOMAIN_OWNER__INIT;
    Pb__OpDomainSet op = PB__OP_DOMAIN_SET__INIT;
    owner.tenant = tenant;
    op.name = name.data();
    op.owner = &owner;
    op.claim_token = token.data();
    return request(METHOD_DOMAIN_SET, op);
}

Request domain_prove(std::string name, uint64_t generation, uint64_t claimant)
{
    Pb__OpDomainProve op = PB__OP_DOMAIN_PROVE__INIT;
    op.name = name.data();
    op.generation = generation;
    op.claimant = claimant;
    op.aside = 7;
    return request(METHOD_DOMAIN_PROVE, op);
}

Request user_add(std::string name, uint64_t quota_bytes)
{
    Pb__OpDirAccountAdd op = PB__OP_DIR_ACCOUNT_ADD__INIT;
    op.name = name.data();
    op.shards = 1;
    op.quota_bytes = quota_bytes;
    return request(METHOD_DIR_ACCOUNT_ADD, op);
}

Request users_add(std::vector<std::string> names, std::vector<uint64_t> quotas)
{
    std::vector<char *> list;
    Pb__OpDirAccountAddMany op = PB__OP_DIR_ACCOUNT_ADD_MANY__INIT;
    for (std::string &name : names) {
        list.push_back(name.data());
    }
    op.names = list.data();
    op.n_names = list.size();
    op.quota_bytes = quotas.data();
    op.n_quota_bytes = quotas.size();
    op.shards = 1;
    return request(METHOD_DIR_ACCOUNT_ADD_MANY, op);
}

Request user_remove(std::string name, bool name_only)
{
    Pb__OpDirAccountRemove op = PB__OP_DIR_ACCOUNT_REMOVE__INIT;
    op.name = name.data();
    op.name_only = name_only;
    return request(METHOD_DIR_ACCOUNT_REMOVE, op);
}

Request user_rename(std::string from, std::string to, uint64_t account, uint64_t quota_bytes, bool alias_goes)
{
    Pb__OpDirAccountRename op = PB__OP_DIR_ACCOUNT_RENAME__INIT;
    op.from = from.data();
    op.to = to.data();
    op.account = account;
    op.quota_bytes = quota_bytes;
    op.alias_goes = alias_goes;
    return request(METHOD_DIR_ACCOUNT_RENAME, op);
}

Request user_restore(std::string name, uint64_t account, uint64_t quota_bytes)
{
    Pb__OpDirAccountRestore op = PB__OP_DIR_ACCOUNT_RESTORE__INIT;
    op.name = name.data();
    op.account = account;
    op.shard = 1;
    op.quota_bytes = quota_bytes;
    return request(METHOD_DIR_ACCOUNT_RESTORE, op);
}

Request alias_set(std::string address, bool remove)
{
    char *targets[] = {const_cast<char *>("x@elsewhere.test"), const_cast<char *>("y@elsewhere.test")};
    Pb__OpAliasSet op = PB__OP_ALIAS_SET__INIT;
    op.address = address.data();
    op.targets = targets;
    op.n_targets = remove ? 0 : 2;
    op.remove = remove;
    return request(METHOD_ALIAS_SET, op);
}

Request quota_reserve(std::string name, uint64_t account, uint64_t bytes, bool existing)
{
    Pb__QuotaReservation user = PB__QUOTA_RESERVATION__INIT, *users = &user;
    Pb__OpQuotaReserve op = PB__OP_QUOTA_RESERVE__INIT;
    user.name = name.data();
    user.account = account;
    user.bytes = bytes;
    op.users = &users;
    op.n_users = 1;
    op.existing = existing;
    return request(METHOD_QUOTA_RESERVE, op);
}

Request scope_revoke(uint64_t tenant, uint64_t serial)
{
    Pb__OpScopeRevoke op = PB__OP_SCOPE_REVOKE__INIT;
    op.tenant = tenant;
    op.serial = serial;
    return request(METHOD_SCOPE_REVOKE, op);
}

Request domain_rename(std::string from, std::string to, uint64_t from_tenant, uint64_t to_tenant, bool finished)
{
    Pb__OpDomainRenameSet op = PB__OP_DOMAIN_RENAME_SET__INIT;
    op.from = from.data();
    op.to = to.data();
    op.from_tenant = from_tenant;
    op.to_tenant = to_tenant;
    op.finished = finished;
    return request(METHOD_DOMAIN_RENAME_SET, op);
}

Request usage_measure(uint64_t tenant, uint64_t bytes, bool incomplete)
{
    Pb__OpUsageMeasure op = PB__OP_USAGE_MEASURE__INIT;
    Pb__TenantSize size = PB__TENANT_SIZE__INIT, *sizes = &size;
    size.tenant = tenant;
    size.bytes = bytes;
    size.incomplete = incomplete;
    op.sizes = &sizes;
    op.n_sizes = 1;
    return request(METHOD_USAGE_MEASURE, op);
}

Request mail_count_add(std::string domain)
{
    Pb__OpMailCountsAdd op = PB__OP_MAIL_COUNTS_ADD__INIT;
    Pb__MailCounts row = PB__MAIL_COUNTS__INIT, *rows = &row;
    Pb__MailCount count = PB__MAIL_COUNT__INIT, *counts = &count;
    count.domain = domain.data();
    count.first_ms = UINT64_MAX;
    count.mail_in = row.shard = 1;
    row.counts = &counts;
    op.rows = &rows;
    op.n_rows = row.n_counts = 1;
    return request(METHOD_MAIL_COUNTS_ADD, op);
}

Request checked(const Request &r, uint64_t tenant, uint64_t serial)
{
    Pb__ScopeCheck check = PB__SCOPE_CHECK__INIT;
    Pb__ScopeChecked front = PB__SCOPE_CHECKED__INIT;
    check.tenant = tenant;
    check.serial = serial;
    front.check = &check;
    return {r.method, request(r.method, front).op + r.op};
}

} // namespace tenant_requests
