#!/usr/bin/env python3
"""The order and the filters of `user list`."""
# Covers: deploy/admin/verbs/users deploy/admin/verbs/access

import api
import case
from pillarbox import DOMAIN
from polling import eventually

HASH = "{SHA256}hGwXGaqBO9jglnVgVUYeL8iPI/Paw741GipJNIpOGrI="


def names(rows: list[dict]) -> str:
    return " ".join(row["user"].partition("@")[0] for row in rows)


class Few(api.ApiCase):
    def test_all_pages_are_in_one_order_and_within_the_scope(self) -> None:
        self.operator.put("/domains/other.test", {"no_dkim": True})
        for user, name, lines in ("a", "Zoe", 20), ("b", None, 930), ("c", "Ärne", 5), ("d", "astrid", 950), ("e@other.test", "Eve", 940):
            address = user if "@" in user else f"{user}@{DOMAIN}"
            self.operator.put(f"/users/{address}", {"password_hash": HASH, "name": name, "quota_bytes": 100000})
            self.deliver(address, b"Subject: x\r\n\r\n" + (b"x" * 98 + b"\r\n") * lines)
            if user[0] in "ade":
                self.server.ctl("queue", "hold", "--account", address)
        self.api.client().post("/login", {"address": f"b@{DOMAIN}", "password": "three blue letters"})
        own = self.api.token("domain", DOMAIN)
        eventually(lambda: own.get(f"/users/b@{DOMAIN}")["last_login"], "the login to be stored")
        wanted = {"sort=name": "c d a b", "sort=space": "c a b d", "sort=address&descending": "d c b a", "sort=last_login&descending": "b d c a",
                  "near_quota": "b d", "held": "a d", "held&near_quota": "d", "held&sort=name": "d a", "sort=space&search=zoe": "a"}
        for limit in 1, 100:
            self.assertEqual({query: names(own.items(f"/users?limit={limit}&{query}")) for query in wanted}, wanted)
        self.assertEqual([row["held"] for row in own.items("/users")], [True, False, False, True])
        first = own.get("/users?sort=name&limit=2")
        self.operator.delete(f"/users/d@{DOMAIN}")
        self.assertEqual(names(own.get(f"/users?sort=name&after={first['next']}")["items"]), "a b")


class Many(api.ApiCase):
    def test_a_list_that_is_too_long_to_sort_can_be_filtered(self) -> None:
        rows = "".join(f"u{n:05}@{DOMAIN},{HASH}\n" for n in range(10001))
        self.server.ctl("account", "import", "-", "--format", "csv", stdin="address,password\n" + rows)
        self.server.ctl("queue", "hold", "--account", f"u10000@{DOMAIN}")
        self.assertEqual(self.operator.get("/users?sort=space", 409)["code"], "too_many_to_sort")
        self.assertEqual(names(self.operator.get("/users?sort=address&descending&search=u0&limit=1")["items"]), "u09999")
        self.assertEqual(self.operator.get("/users?held")["items"], [])
        self.assertEqual(names(self.operator.items("/users?held")), "u10000")


if __name__ == "__main__":
    case.main()
