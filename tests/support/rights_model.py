"""The rights that the manual promises, as a model for tests/e2e/rights_model_e2e.py. It never calls the server.

The server stores most rights by address. The model links accounts and aliases themselves, so a right follows a rename
and never passes to the next holder of an address, without any code for either."""

import dataclasses
import itertools
from typing import NamedTuple

TARGET, SENDS, SHARES = "passes mail to", "may send as", "shares with"
serials = itertools.count()


def entity(cls):
    return dataclasses.dataclass(eq=False, repr=False)(cls)


def fresh(factory):
    return dataclasses.field(default_factory=factory)


@entity
class Tenant:
    name: str
    held: bool = False

    def covers(self, domain):
        return domain.tenant is self


@entity
class Domain:
    name: str
    tenant: Tenant
    rules: set = fresh(set)  # These are the provider's rules: "access", "journal" and "limits".

    def covers(self, domain):
        return domain is self


@entity
class Holder:
    local: str
    domain: Domain
    serial: int = fresh(serials.__next__)

    @property
    def address(self):
        return f"{self.local}@{self.domain.name}"

    @property
    def tenant(self):
        return self.domain.tenant


class Alias(Holder):
    pass


@entity
class Account(Holder):
    id: int = 0
    team: bool = False
    disabled: bool = False
    has_left: bool = False  # The forward passes on only personal mail, until it is changed after the user has returned.
    has_returned: bool = False
    held: bool = False
    password: str | None = None
    app_passwords: dict = fresh(dict)
    role: Tenant | Domain | None = None
    rules: set = fresh(set)

    @property
    def rules_in_effect(self):
        return self.rules | self.domain.rules

    @property
    def on_hold(self):
        return self.held or self.tenant.held

    @property
    def secrets(self):
        return set() if self.disabled else {self.password, *self.app_passwords.values()} - {None}


@entity
class Token:
    """`scope` is a tenant or a domain if `person` has created the token, and None for a token of that person's mailbox."""
    person: Account
    scope: Tenant | Domain | None
    client: object
    ended: bool = False


class Link(NamedTuple):
    source: Holder
    kind: str
    to: Holder


@entity
class Removal:
    account: Account
    tenant: Tenant
    links: set
    left: set  # The model's `layout` after the removal.
    serial: int = fresh(serials.__next__)


OUTSIDE = Holder("partner", Domain("far.test", Tenant("nobody")))


def in_order(holders):
    return sorted(holders, key=lambda holder: holder.serial)


class Model:
    def __init__(self):
        self.domains, self.holders, self.links, self.tokens, self.removals = {}, [], set(), [], []

    # --- questions ---

    @property
    def accounts(self):
        return [h for h in self.holders if isinstance(h, Account)]

    @property
    def aliases(self):
        return [h for h in self.holders if isinstance(h, Alias)]

    def at(self, address):
        return next((h for h in self.holders if h.address == address), None)

    def inside(self, domain):
        return [h for h in self.holders if h.domain is domain]

    def linked(self, source, kind):
        return {link.to for link in self.links if link.source is source and link.kind == kind}

    def members(self, holder):
        """Expands aliases, but not forwards."""
        return set().union(*map(self.members, self.linked(holder, TARGET))) if isinstance(holder, Alias) else {holder}

    def reached(self, holder):
        """Returns everything that mail for the holder passes. Each forward keeps a copy."""
        def passes_on(source):
            return not isinstance(source, Account) or not source.has_left or self.members(holder) == {source}

        found = {holder}
        for _ in self.holders:
            found |= {link.to for link in self.links if link.kind == TARGET and link.source in found and passes_on(link.source)}
        return found

    def personal(self, account):
        return {h for h in self.holders if self.members(h) == {account}}

    def identities(self, account):
        granted = self.linked(account, SENDS)
        return {h for h in self.holders if account in self.members(h)}.union(granted, *map(self.personal, granted))

    def guests(self, owner):
        return self.linked(owner, SHARES) & set(self.inside(owner.domain))

    def opened_by(self, token):
        person = token.person
        if token.ended or person.disabled or person not in self.holders:
            return set()
        if token.scope is None:
            return {person}
        return {a for a in self.accounts if person.role and token.scope.covers(a.domain) and person.role.covers(a.domain)}

    def layout(self):
        """While this is unchanged, a restore must return everything that the removal took away."""
        return {link for link in self.links if link.kind != SHARES} | {(h, h.address, h.tenant) for h in self.holders} | set(self.domains.values())

    def bonds(self):
        """Returns what `evasions` compares with."""
        accounts = [(a, a.address, a.rules_in_effect, a.on_hold, a.rules - a.domain.rules) for a in self.accounts]
        removed = [(r.account, r.account.rules | self.domains.get(r.account.domain.name, OUTSIDE.domain).rules) for r in self.removals
                   if self.domains.get(r.account.domain.name, r.account.domain).tenant is r.tenant]
        return accounts, removed, [(d, set(d.rules)) for d in self.domains.values()]

    def evasions(self, bonds):
        """Names each rule of the provider that has been lifted or evaded since `bonds` was taken."""
        accounts, removed, domains = bonds
        for account, address, rules, on_hold, own_rules in accounts:
            if self.at(address) is not account and (own_rules or on_hold):
                yield f"{address} is free for a user without {sorted(own_rules) or 'the hold'}"
            if account in self.holders and (rules - account.rules_in_effect or on_hold > account.on_hold):
                yield f"{address} has lost {sorted(rules - account.rules_in_effect) or 'the hold'}"
        for account, rules in removed:
            if account in self.holders and rules - account.rules_in_effect:
                yield f"{account.address} is restored without {sorted(rules - account.rules_in_effect)}"
        for domain, rules in domains:
            if rules - domain.rules or (rules and domain.name not in self.domains):
                yield f"{domain.name} has lost {sorted(rules)}"

    # --- changes ---

    def add(self, holder):
        self.holders.append(holder)
        return holder

    def link(self, source, kind, others):
        self.links |= {Link(source, kind, other) for other in others}

    def unlink(self, ends):
        """An alias ends with its last target."""
        self.links = {link for link in self.links if not ends(link)}
        for alias in self.aliases:
            if alias in self.holders and not self.linked(alias, TARGET):
                self.drop(alias)

    def replace(self, source, kind, others):
        self.link(source, kind, others)
        self.unlink(lambda link: link.source is source and link.kind == kind and link.to not in others)

    def drop(self, holder):
        """Shares stay in the model, and have no effect while one of their accounts is removed."""
        self.holders.remove(holder)
        self.unlink(lambda link: link.kind != SHARES and holder in link)

    def remove(self, account):
        before = set(self.links)
        self.drop(account)
        self.removals.append(Removal(account, account.tenant, before - self.links, self.layout()))

    def restore(self, removal, local, domain, keeps_role):
        """Returns the links that must come back, and those that may: the manual lets a restore skip what has changed meanwhile."""
        account = removal.account
        added = {h for h in self.accounts if h.serial > removal.serial}
        unchanged = self.layout() - {(h, h.address, h.tenant) for h in added} == removal.left and domain is account.domain
        self.removals.remove(removal)
        account.role = account.role if keeps_role else None
        self.place(self.add(account), local, domain, removal.tenant)
        links = {link for link in removal.links if all(h is OUTSIDE or h.tenant is domain.tenant for h in (link.source, link.to))}
        for other in self.removals:  # A link to another removed account waits for that account's restore.
            other.links |= {link for link in links if other.account in (link.source, link.to) and domain.tenant is removal.tenant}
        unchanged = unchanged and all(self.at(link.source.address) in (None, link.source) for link in links)
        return (links, set()) if unchanged and domain.tenant is removal.tenant else (set(), links)

    def relink(self, links):
        for link in sorted(links, key=lambda link: link.source.serial):
            if isinstance(link.source, Alias) and self.at(link.source.address) is None and link.source.domain.name in self.domains:
                link.source.domain = self.domains[link.source.domain.name]
                self.add(link.source)
        self.links |= {link for link in links if {link.source, link.to} <= {*self.holders, OUTSIDE}}
        self.unlink(lambda link: False)

    def place(self, holder, local, domain, former_tenant):
        holder.local, holder.domain = local, domain
        if isinstance(holder, Account) and domain.tenant is not former_tenant:
            holder.rules.discard("journal")
            holder.role = None
            self.end_tokens(lambda token: token.person is holder and token.scope is None)
        if isinstance(holder, Account) and holder.role and not holder.role.covers(domain):
            holder.role = None

    def rename(self, holder, local, domain, keeps_alias):
        """The new address may be an alias for the holder, which then becomes one with it."""
        old, former = Alias(holder.local, holder.domain), self.at(f"{local}@{domain.name}")
        if former:
            self.holders.remove(former)
            self.links = {link._replace(to=holder) if link.to is former else link for link in self.links if link.source is not former}
        if domain.tenant is not holder.tenant:
            self.leave_lists(holder)
        self.place(holder, local, domain, holder.tenant)
        if keeps_alias:
            self.link(self.add(old), TARGET, [holder])
            self.links |= {link._replace(to=old) for link in self.links if link[1:] == (SENDS, holder)}
        self.end_crossing_rights()

    def rename_domain(self, old, new, keeps_aliases):
        if not set(self.inside(new)) & set(self.accounts):
            new.rules |= old.rules
        for holder in self.inside(old):
            self.rename(holder, holder.local, new, keeps_aliases)
        if not keeps_aliases:
            self.remove_domain(old)

    def move_domain(self, domain, tenant):
        former, domain.tenant = domain.tenant, tenant
        domain.rules.discard("journal")
        for holder in self.inside(domain):
            self.place(holder, holder.local, domain, former)
        self.end_tokens(lambda token: token.scope is domain)
        self.end_crossing_rights()

    def remove_domain(self, domain):
        for account in self.inside(domain):
            if isinstance(account, Account):
                self.remove(account)
        self.unlink(lambda link: link.kind == TARGET and link.source.domain is domain)
        self.end_tokens(lambda token: token.scope is domain)
        del self.domains[domain.name]

    def end_crossing_rights(self):
        self.unlink(lambda link: link.kind == SENDS and link.source.tenant is not link.to.tenant)

    def end_tokens(self, ends):
        for token in filter(ends, self.tokens):
            token.ended = True

    def leave_lists(self, account):
        own = self.personal(account)
        self.unlink(lambda link: link.kind == TARGET and link.to in own and link.source not in own)

    def shut_out(self, account, password):
        """Ends the credentials and the forward of whoever has used the account until now."""
        account.password, account.app_passwords = password, {}
        self.end_tokens(lambda token: token.person is account)
        self.replace(account, TARGET, [])
        for removal in self.removals:
            removal.links = {link for link in removal.links if link[:2] != (account, TARGET)}

    def secure(self, account, password):
        self.shut_out(account, password)
        if not account.team:
            self.replace(account, SHARES, [])

    def leave(self, account):
        self.shut_out(account, None)
        account.disabled, account.role, account.has_left, account.has_returned = True, None, True, False
        self.leave_lists(account)
        teams = {link.source for link in self.links if link[1:] == (SHARES, account) and link.source.team}
        self.unlink(lambda link: link[1:] == (SHARES, account) or (link[:2] == (account, SENDS) and link.to in teams))
