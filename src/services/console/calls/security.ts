/** Answers the calls for users, ACLs and quotas. */
import * as v from "valibot"
import { quickAdmin } from "../../../client/admin/diagnosis/inquirer.js"
import { setEveryPassword } from "../../../client/admin/passwords.js"
import { ClientError } from "../../../client/errors.js"
import { partsOf, type QuotaName, quotaKinds } from "../../../core/protocol/quotas.js"
import type { OperationName, ResourceTypeName } from "../../../core/security/acl.js"
import { operationsOf, subjectOf } from "../../../core/security/acl-rules.js"
import type { Handlers, UserClients } from "../handler.js"
import type { Acl, Listing, Quota, SecurityCalls, ThrottledClient } from "../shared/security.js"
import { isSame, previewed } from "./previewed.js"
import { accepted, askOttla, hasCode, nameSchema, refused } from "./requests.js"
import { clusterAllows } from "./brokers.js"

const refusals = new Map<string, Listing<never>["refusal"]>([
  ["SECURITY_DISABLED", "disabled"],
  ["CLUSTER_AUTHORIZATION_FAILED", "forbidden"],
  ["UNSUPPORTED_VERSION", "unsupported"],
])

/** `rows` returns undefined if the brokers lack the request. `read` and `change` are operations on the cluster. */
async function listing<Row>(
  clients: UserClients,
  rows: () => Promise<readonly Row[] | undefined>,
  read: OperationName,
  change?: OperationName,
): Promise<Listing<Row>> {
  if (!(await clusterAllows(clients, read))) return { rows: [], refusal: "forbidden", mayChange: false }
  try {
    const [found, mayChange] = await Promise.all([rows(), change !== undefined && clusterAllows(clients, change)])
    return { rows: found ?? [], refusal: found === undefined ? "unsupported" : null, mayChange }
  } catch (error) {
    const refusal = error instanceof ClientError ? refusals.get(error.code) : undefined
    if (refusal === undefined) throw error
    return { rows: [], refusal, mayChange: false }
  }
}

async function users(clients: UserClients) {
  return (await quickAdmin(clients).describeUsers()).flatMap((user) =>
    user.error === undefined
      ? { name: user.name, mechanisms: user.credentials.map(({ mechanism }) => mechanism.toUpperCase()) }
      : [],
  )
}

async function quotas(clients: UserClients) {
  return (await quickAdmin(clients).describeQuotas()).flatMap(({ entity, values }) =>
    Object.entries(values).map(([quota, limit]) => ({ entity, quota: quota as QuotaName, limit })),
  )
}

async function setQuota({ admin }: UserClients, { entity, quota }: Omit<Quota, "limit">, limit: number | null) {
  if (partsOf(entity).length === 0) throw refused(400, "a quota needs a user, a client id or an IP address")
  accepted(await admin.alterQuotas([{ entity, values: { [quota]: limit } }]))
  return null
}

/** A broker that does not respond is omitted, unless all fail. */
async function throttled(clients: UserClients): Promise<ThrottledClient[]> {
  const brokers = await quickAdmin(clients).listThrottledClients()
  if (brokers.every(({ error }) => error !== undefined)) accepted(brokers)
  return brokers.flatMap(({ broker, ...each }) =>
    each.error === undefined ? each.clients.map((client) => ({ broker, ...client })) : [],
  )
}

/** A broker stores these ACLs, but they never apply. */
function expectEffect(acl: Acl): void {
  const { resourceType, resourceName, operation, host } = acl
  if (host !== "*" && !v.is(v.pipe(v.string(), v.ip()), host))
    throw refused(400, `the host ${host} is not an IP address`, "names and ranges have no effect")
  if (resourceType === "topic" && subjectOf(acl) === undefined && !/^(?:[\w.-]+|\*)$/.test(resourceName))
    throw refused(400, `${resourceName} is not the name of a topic`, "give one name, a prefix such as orders*, or *")
  if (!operationsOf[resourceType].includes(operation))
    throw refused(400, `the operation ${operation} has no effect on the resource type ${resourceType}`)
}

const aclsMax = 1000
/** As for `ottla user`. */
const passwordLengthMax = 4096

const name = v.pipe(nameSchema, v.nonEmpty())
const nothing = v.strictObject({})
const resourceType = v.picklist(Object.keys(operationsOf) as ResourceTypeName[])
/** No field is optional, because a deletion would select all its values. */
const acl = v.strictObject({
  principal: name,
  permission: v.picklist(["allow", "deny"]),
  operation: v.picklist([...new Set(Object.values(operationsOf).flat())]),
  resourceType,
  resourceName: name,
  patternType: v.picklist(["literal", "prefixed"]),
  host: name,
})
const part = v.exactOptional(v.nullable(nameSchema))
const quotaOf = {
  entity: v.strictObject({ user: part, clientId: part, ip: part }),
  quota: v.picklist(Object.keys(quotaKinds) as QuotaName[]),
}

export const securityHandlers: Handlers<SecurityCalls> = {
  "security.users": {
    kind: "read",
    input: nothing,
    run: (clients) => listing(clients, () => users(clients), "describe", "alter"),
  },
  "security.setPassword": {
    kind: "change",
    input: v.strictObject({
      name,
      password: v.pipe(v.string(), v.nonEmpty(), v.maxLength(passwordLengthMax)),
      isNew: v.boolean(),
    }),
    async run({ admin }, { isNew, ...user }) {
      const found = await admin.describeUsers([user.name])
      const present = hasCode(found[0]!.error, "RESOURCE_NOT_FOUND") ? undefined : accepted(found)[0]
      if (isNew && present !== undefined) throw refused(409, `the user ${user.name} exists`, "change its password")
      if (!isNew && present === undefined) throw refused(404, `there is no user ${user.name}`)
      await setEveryPassword(admin, user, present)
      return null
    },
  },
  ...previewed("security.deleteUser", {
    input: v.strictObject({ name }),
    async preview(clients, input) {
      const state = (await users(clients)).find((each) => each.name === input.name) ?? null
      return { state, obstacle: state === null ? `There is no user ${input.name}.` : undefined }
    },
    apply: ({ admin }, user) => admin.deleteUser(user).then(() => null),
  }),
  "security.acls": {
    kind: "read",
    input: v.strictObject({ resource: v.optional(v.strictObject({ type: resourceType, name })) }),
    run(clients, { resource }) {
      const filter =
        resource && ({ resourceType: resource.type, resourceName: resource.name, patternType: "match" } as const)
      return listing(clients, () => quickAdmin(clients).describeAcls(filter), "describe", "alter")
    },
  },
  "security.createAcls": {
    kind: "change",
    input: v.strictObject({ acls: v.pipe(v.array(acl), v.maxLength(aclsMax)) }),
    async run({ admin }, { acls }) {
      acls.forEach(expectEffect)
      accepted(await admin.createAcls(acls))
      return null
    },
  },
  ...previewed("security.deleteAcl", {
    input: acl,
    async preview(clients, input) {
      const exists = (await quickAdmin(clients).describeAcls(input)).length > 0
      return { state: { exists }, obstacle: exists ? undefined : "There is no such ACL." }
    },
    async apply({ admin }, input) {
      if (accepted(await admin.deleteAcls([input]))[0]!.deleted.length === 0) throw refused(404, "there is no such ACL")
      return null
    },
  }),
  "security.quotas": {
    kind: "read",
    input: nothing,
    run: (clients) => listing(clients, () => quotas(clients), "describeConfigs", "alterConfigs"),
  },
  "security.setQuota": {
    kind: "change",
    input: v.strictObject({ ...quotaOf, limit: v.pipe(v.number(), v.finite(), v.gtValue(0)) }),
    run: (clients, { limit, ...quota }) => setQuota(clients, quota, limit),
  },
  ...previewed("security.deleteQuota", {
    input: v.strictObject(quotaOf),
    async preview(clients, { entity, quota }) {
      const isOwn = (each: Quota) => each.quota === quota && isSame(partsOf(each.entity), partsOf(entity))
      const limit = (await quotas(clients)).find(isOwn)?.limit ?? null
      return { state: { limit }, obstacle: limit === null ? "There is no such quota." : undefined }
    },
    apply: (clients, quota) => setQuota(clients, quota, null),
  }),
  "security.throttled": {
    kind: "read",
    input: nothing,
    run: (clients) => listing(clients, () => askOttla(clients, () => throttled(clients)), "describeConfigs"),
  },
}
