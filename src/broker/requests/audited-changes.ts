/**
 * Writes successful changes of ACLs, users, quotas, settings, topics and the cluster to the audit log.
 *
 * The node that carries out a request writes its lines; for most APIs this is the active controller. Each entry of the
 * table selects its fields, so that no secret is written.
 */
import { invariant } from "../../core/base/assert.js"
import { configEntry } from "../../core/config/config-tables.js"
import { isMirrorSecret } from "../../core/config/mirror-configs.js"
import { quotaKey, resourceTypes } from "../metadata/image.js"
import { settingsReadKey } from "../metadata/mirrors.js"
import { Errors } from "../../core/protocol/errors.js"
import type { Api, RequestOf, ResponseInputOf } from "../../core/protocol/message.js"
import { addRaftVoter } from "../../core/protocol/messages/add-raft-voter.js"
import { alterClientQuotas } from "../../core/protocol/messages/alter-client-quotas.js"
import { alterConfigs } from "../../core/protocol/messages/alter-configs.js"
import { alterMirror, mirrorActions } from "../../core/protocol/messages/alter-mirror.js"
import { alterPartitionReassignments } from "../../core/protocol/messages/alter-partition-reassignments.js"
import { alterUserScramCredentials } from "../../core/protocol/messages/alter-user-scram-credentials.js"
import { createAcls } from "../../core/protocol/messages/create-acls.js"
import { createPartitions } from "../../core/protocol/messages/create-partitions.js"
import { createTopics } from "../../core/protocol/messages/create-topics.js"
import { deleteAcls } from "../../core/protocol/messages/delete-acls.js"
import { deleteGroups } from "../../core/protocol/messages/delete-groups.js"
import { deleteRecords } from "../../core/protocol/messages/delete-records.js"
import { deleteTopics } from "../../core/protocol/messages/delete-topics.js"
import { incrementalAlterConfigs } from "../../core/protocol/messages/incremental-alter-configs.js"
import { defineQueue } from "../../core/protocol/messages/queue-definitions.js"
import { removeRaftVoter } from "../../core/protocol/messages/remove-raft-voter.js"
import { unregisterBroker } from "../../core/protocol/messages/unregister-broker.js"
import { updateFeatures } from "../../core/protocol/messages/update-features.js"
import { Operation, PatternType, Permission, ResourceType } from "../../core/security/acl.js"
import { scramMechanismOf } from "../../core/security/sasl/scram.js"
import type { Sender } from "./access/access.js"
import { type ApiHandler, isAnnounced, type NodeServices, type ResponseOrEnd } from "./services.js"

type Change = Readonly<Record<string, unknown>>
type ChangesOf<A extends Api = Api> = (request: RequestOf<A>, response: ResponseInputOf<A>) => Change[]

const changes = <A extends Api>(api: A, list: ChangesOf<A>): [Api, ChangesOf] => [api, list as ChangesOf]

const isDone = (result: { readonly errorCode?: number | undefined } | undefined): boolean =>
  result !== undefined && (result.errorCode ?? Errors.NONE) === Errors.NONE

const nameIn = (codes: Readonly<Record<string, number>>, code: number): string | undefined =>
  Object.keys(codes).find((name) => codes[name] === code)

const aclChange = (
  acl: Omit<RequestOf<typeof createAcls>["creations"][number], "resourcePatternType">,
  patternType: number,
): Change => ({
  acl: {
    principal: acl.principal,
    host: acl.host,
    permission: nameIn(Permission, acl.permissionType),
    operation: nameIn(Operation, acl.operation),
    resourceType: nameIn(ResourceType, acl.resourceType),
    resourceName: acl.resourceName,
    patternType: nameIn(PatternType, patternType),
  },
})

const configOperations = ["set", "delete", "append", "subtract"]

const settingsOf = (configs: readonly { name: string; value: string | null; configOperation?: number }[]): Change[] =>
  configs.map(({ name, value, configOperation = 0 }) => {
    const operation = configOperations[configOperation]
    if (operation === "delete") return { name, operation }
    return { name, operation, value: configEntry("broker", name)?.type === "password" ? "[hidden]" : value }
  })

const configChanges: ChangesOf<typeof alterConfigs> = ({ resources }, { responses }) =>
  resources
    .filter((_, index) => isDone(responses[index]))
    .map(({ resourceType, resourceName, configs }) => ({
      resourceType: nameIn(resourceTypes, resourceType),
      resourceName,
      settings: settingsOf(configs),
    }))

/** The items of a request whose result with the same key has no error. */
function succeeded<K extends object, T extends K>(
  items: readonly T[],
  results: readonly (K & { errorCode: number })[],
  keyOf: (each: K) => string,
): T[] {
  const keys = new Set(results.filter(isDone).map(keyOf))
  return items.filter((item) => keys.has(keyOf(item)))
}

const byName = ({ name }: { name: string }): string => name
const byEntity = ({ entity }: { entity: readonly { entityType: string; entityName: string | null }[] }): string =>
  quotaKey([...entity], "")

const table: ReadonlyMap<Api, ChangesOf> = new Map([
  changes(createAcls, ({ creations }, { results }) =>
    creations.filter((_, index) => isDone(results[index])).map((acl) => aclChange(acl, acl.resourcePatternType)),
  ),
  changes(deleteAcls, (_, { filterResults }) =>
    filterResults.flatMap(({ matchingAcls }) =>
      matchingAcls.filter(isDone).map((acl) => aclChange(acl, acl.patternType!)),
    ),
  ),
  changes(alterUserScramCredentials, ({ deletions, upsertions }, { results }) =>
    succeeded(
      [...deletions, ...upsertions],
      results.map(({ user, errorCode }) => ({ name: user, errorCode })),
      byName,
    ).map((each) => ({
      user: each.name,
      mechanism: scramMechanismOf(each.mechanism)?.name,
      operation: "salt" in each ? "set" : "delete",
    })),
  ),
  changes(alterClientQuotas, (request, { entries }) =>
    succeeded(request.entries, entries, byEntity).map(({ entity, ops }) => ({ entity, quotas: ops })),
  ),
  changes(alterConfigs, configChanges),
  changes(incrementalAlterConfigs, configChanges),
  changes(createTopics, (request, { topics }) =>
    succeeded(request.topics, topics, byName).map(({ name, configs }) => ({
      topic: name,
      settings: settingsOf(configs),
    })),
  ),
  changes(createPartitions, ({ topics }, { results }) =>
    succeeded(topics, results, byName).map(({ name, count }) => ({ topic: name, partitions: count })),
  ),
  changes(deleteTopics, (_, { responses }) => responses.filter(isDone).map(({ name }) => ({ topic: name }))),
  changes(deleteRecords, (_, { topics }) =>
    topics.flatMap(({ name, partitions }) =>
      partitions
        .filter(isDone)
        .map((each) => ({ topic: name, partition: each.partitionIndex, startOffset: each.lowWatermark })),
    ),
  ),
  changes(alterPartitionReassignments, (_, { responses }) =>
    responses.flatMap(({ name, partitions }) =>
      partitions.filter(isDone).map(({ partitionIndex }) => ({ topic: name, partition: partitionIndex })),
    ),
  ),
  changes(alterMirror, ({ mirror, action: code, settings, values }, { topics }) => {
    const action = nameIn(mirrorActions, code)
    if (code >= mirrorActions.addTopics)
      return topics.filter(isDone).map(({ name }) => ({ mirror, action, topic: name }))
    // A link notes each read of its source's settings.
    if (
      code === mirrorActions.alter &&
      settings.length === 0 &&
      values.every(({ name }) => name.startsWith(settingsReadKey))
    )
      return []
    const shown = settings.map(({ name, value }) => ({
      name,
      value: value && isMirrorSecret(name) ? "[hidden]" : value,
    }))
    return [{ mirror, action, settings: shown }]
  }),
  changes(defineQueue, ({ groupId, topics, deadLetterTopic, attempts }, { metadataOffset = -1 }) =>
    metadataOffset < 0 ? [] : [{ group: groupId, topics: topics.map(byName), deadLetterTopic, attempts }],
  ),
  changes(deleteGroups, (_, { results }) => results.filter(isDone).map(({ groupId }) => ({ group: groupId }))),
  changes(updateFeatures, ({ featureUpdates }) =>
    featureUpdates.map(({ feature, maxVersionLevel }) => ({ feature, level: maxVersionLevel })),
  ),
  changes(unregisterBroker, ({ brokerId }) => [{ brokerId }]),
  changes(addRaftVoter, ({ voterId }) => [{ voterId }]),
  changes(removeRaftVoter, ({ voterId }) => [{ voterId }]),
])

/** Writes the changes of a request to the audit log, if its response says that they were made. */
export async function auditChanges(
  { env, audit }: Pick<NodeServices, "env" | "audit">,
  { api, identity, clientId }: Sender,
  request: RequestOf<Api>,
  response: ResponseInputOf<Api>,
): Promise<void> {
  if (!isDone(response as object) || request.validateOnly === true) return
  for (const change of table.get(api)?.(request, response) ?? []) {
    audit.record("changed", identity, { api: api.name, clientId, ...change })
    await env.longWork.step()
  }
}

export function audited<S extends NodeServices>(handler: ApiHandler<Api, S>): ApiHandler<Api, S> {
  if (!table.has(handler.api)) return handler
  return {
    ...handler,
    handle: (services, request, context) => {
      const record = async (reply: ResponseOrEnd<Api> | Promise<ResponseOrEnd<Api>>): Promise<ResponseOrEnd<Api>> => {
        const response = await reply
        if (typeof response === "object") await auditChanges(services, context, request, response)
        return response
      }
      const handled = handler.handle(services, request, context)
      if (!isAnnounced(handled)) return record(handled)
      invariant(handled.reply !== "later", "the handler of an audited change returns its response")
      return { accepted: true, reply: record(handled.reply) }
    },
  }
}
