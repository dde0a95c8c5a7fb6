// A billing system's steps, typed by what openapi_e2e.py has generated from the document. Arguments: the API's URL, a provider's token.
import createClient from "openapi-fetch";
import type { paths } from "./pillarbox.mjs";

declare const process: { argv: string[] };
const [baseUrl, token] = process.argv.slice(2);
const api = createClient<paths>({ baseUrl, headers: { Authorization: `Bearer ${token}` } });

function expect<T>(got: T, wanted: T): void {
  if (got !== wanted) throw new Error(`${got}, not ${wanted}`);
}

const tenant = { path: { tenant: "acme" } };
const user = { path: { address: "ann@acme.test" } };

const made = await api.PUT("/v1/tenants/{tenant}", { params: tenant, body: { limits: { users: 1 }, external_id: "order 7" } });
expect(made.response.status, 201);
expect(made.data?.limits?.users, 1);
expect((await api.PUT("/v1/domains/{domain}", { params: { path: { domain: "acme.test" } }, body: { tenant: "acme" } })).response.status, 201);
expect((await api.PUT("/v1/users/{address}", { params: user, body: { password: "a-long-Password-1", quota_bytes: 2 ** 33 } })).data?.quota_bytes, 2 ** 33);
expect((await api.GET("/v1/users", { params: { query: { domain: "acme.test", limit: 10 } } })).data?.items[0].user, "ann@acme.test");
expect((await api.PUT("/v1/users/{address}", { params: { path: { address: "bob@acme.test" } }, body: {} })).error?.code, "users_limit");
// @ts-expect-error: the types know the members as well as the server does
expect((await api.PATCH("/v1/users/{address}", { params: user, body: { disabled: "yes" } })).error?.field, "disabled");

await api.PATCH("/v1/tenants/{tenant}", { params: tenant, body: { suspended: true } });
expect((await api.GET("/v1/tenants/{tenant}", { params: tenant })).data?.suspended, true);

const ended = await api.DELETE("/v1/tenants/{tenant}", { params: { ...tenant, query: { recursive: true } } });
let status: number | undefined = ended.response.status;
while (ended.data && (status === 202 || status === undefined)) {
  await new Promise((resolve) => setTimeout(resolve, 200));
  const job = await api.GET("/v1/jobs/{id}", { params: { path: { id: ended.data.id } } });
  status = job.error?.status ?? job.data?.status;
}
expect(status, 204);
expect((await api.GET("/v1/users/{address}", { params: user })).error?.code, "not_found");
console.log("all done");
