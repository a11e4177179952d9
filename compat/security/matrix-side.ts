/** Prepares one broker for the check `security-matrix`, sends the requests of all users, and records the responses. */
import { zeroUuid } from "../../src/core/base/ids.js"
import { aclOf, everyAcl } from "../../src/broker/requests/access/fixtures/acl-text.js"
import {
  errorCodesIn,
  type Resources,
  sampleRequest,
  sampleRequests,
  versionsOf,
} from "../../src/broker/requests/access/fixtures/sample-requests.js"
import type { Api, Listener, RequestInputOf, ResponseOf } from "../../src/core/protocol/message.js"
import { addPartitionsToTxn } from "../../src/core/protocol/messages/add-partitions-to-txn.js"
import { consumerGroupHeartbeat } from "../../src/core/protocol/messages/consumer-group-heartbeat.js"
import { createAcls } from "../../src/core/protocol/messages/create-acls.js"
import { createDelegationToken } from "../../src/core/protocol/messages/create-delegation-token.js"
import { createTopics } from "../../src/core/protocol/messages/create-topics.js"
import { deleteAcls } from "../../src/core/protocol/messages/delete-acls.js"
import { deleteTopics } from "../../src/core/protocol/messages/delete-topics.js"
import { describeAcls } from "../../src/core/protocol/messages/describe-acls.js"
import { findCoordinator } from "../../src/core/protocol/messages/find-coordinator.js"
import { apis } from "../../src/core/protocol/messages/index.js"
import { initProducerId } from "../../src/core/protocol/messages/init-producer-id.js"
import { offsetCommit } from "../../src/core/protocol/messages/offset-commit.js"
import { saslAuthenticate } from "../../src/core/protocol/messages/sasl-authenticate.js"
import { saslHandshake } from "../../src/core/protocol/messages/sasl-handshake.js"
import { ConnectionLost, type WireClient } from "../../verify/harness/wire-client.js"
import { type AclBroker, settled } from "./acl-broker.js"
import { comparable } from "./matrix-answers.js"
import { aclsOfAllUsers, matrixUsers } from "./matrix-users.js"

const missing: Resources = {
  topic: "orders-missing",
  topicId: "AAAAAAAAAAAAAAAAAAAAeA",
  group: "billing-missing",
  transactionalId: "payments-missing",
}
const users = Object.keys(matrixUsers)

/** ACLs have no effect on them, and they can end the connection. */
const loginApis: readonly Api[] = [saslHandshake, saslAuthenticate]

export class MatrixSide {
  /** By a label that is the same for both products. */
  readonly answers = new Map<string, string>()
  readonly #clients = new Map<string, WireClient>()
  readonly #requests = new Map<string, RequestInputOf<Api>[]>()
  #existing: Resources = { topic: "orders", topicId: zeroUuid, group: "billing", transactionalId: "payments" }

  constructor(private readonly broker: AclBroker) {}

  async run(): Promise<void> {
    await this.#prepare()
    // New tokens and deleted topics would change the responses of other APIs.
    const last: readonly Api[] = [createDelegationToken, deleteTopics]
    for (const api of [...apis.filter((each) => !last.includes(each)), ...last])
      for (const listener of api.listeners)
        if (api === deleteTopics) for (const user of users) await this.#askAll(api, listener, user)
        else await Promise.all(users.map((user) => this.#askAll(api, listener, user)))
    await this.#manageAcls()
  }

  async #send<A extends Api>(
    user: string,
    listener: Listener,
    api: A,
    version: number,
    request: RequestInputOf<A>,
  ): Promise<ResponseOf<A>> {
    const key = `${listener} ${user}`
    if (this.#clients.get(key)?.isLost !== false) this.#clients.set(key, await this.broker.connect(user, listener))
    return (await this.#clients.get(key)!.request(api as Api, version, request as never)) as ResponseOf<A>
  }

  #admin<A extends Api>(api: A, version: number, values: Record<string, unknown> = {}): Promise<ResponseOf<A>> {
    return this.#send("admin", "broker", api, version, sampleRequest(api, version, this.#existing, values))
  }

  async #createTopic(name: string): Promise<string> {
    const values = { name, numPartitions: 1, replicationFactor: 1, validateOnly: false }
    return (await settled(() => this.#admin(createTopics, 7, values))).topics[0]!.topicId
  }

  /** Creates topics, a group with offsets and a member, an open transaction, a token and the ACLs. */
  async #prepare(): Promise<void> {
    const must = <A extends Api>(api: A, version: number, values = {}) =>
      settled(() => this.#admin(api, version, values))
    for (const name of ["public", "orders-secret"]) await this.#createTopic(name)
    this.#existing = { ...this.#existing, topicId: await this.#createTopic(this.#existing.topic) }
    for (const keyType of [0, 1]) await must(findCoordinator, 3, { keyType })
    await must(offsetCommit, 8, { memberId: "", generationIdOrMemberEpoch: -1 })
    await must(consumerGroupHeartbeat, 1, {
      memberId: "member",
      memberEpoch: 0,
      rebalanceTimeoutMs: 600_000,
      topicPartitions: [],
    })
    const { producerId, producerEpoch } = await must(initProducerId, 2, { transactionTimeoutMs: 900_000 })
    await must(addPartitionsToTxn, 3, { v3AndBelowProducerId: producerId, v3AndBelowProducerEpoch: producerEpoch })
    await must(createDelegationToken, 3, { ownerPrincipalType: "User", ownerPrincipalName: "other" })
    const creations = Object.entries({ ...matrixUsers, "*": aclsOfAllUsers }).flatMap(([user, acls]) =>
      acls.map((text) => aclOf(user, text)),
    )
    await must(createAcls, 3, { creations })
    await settled(
      () => this.#admin(describeAcls, 3, everyAcl),
      ({ resources }) => resources.flatMap(({ acls }) => acls).length === creations.length,
    )
  }

  /** In the short form, most users send one version, which differs between them, and name only existing resources. */
  #versions(api: Api, user: string): number[] {
    const all = versionsOf(api)
    if (loginApis.includes(api)) return user === users[0] ? all : []
    return all
  }

  #requestsOf(api: Api, version: number, resources: Resources, listener: Listener): RequestInputOf<Api>[] {
    const key = `${api.name} ${version} ${resources.topicId} ${listener}`
    if (!this.#requests.has(key)) this.#requests.set(key, sampleRequests(api, version, resources, listener))
    return this.#requests.get(key)!
  }

  async #askAll(api: Api, listener: Listener, user: string): Promise<void> {
    for (const version of this.#versions(api, user))
      for (const state of ["existing", "missing"])
        for (let form = 0; ; form++) {
          const request = this.#requestsOf(api, version, state === "missing" ? missing : this.#existing, listener)[form]
          if (request === undefined) break
          const label = `${api.name} at the ${listener}, form ${form}, ${state}: v${version} by ${user}`
          const response = await this.#record(label, this.#send(user, listener, api, version, request))
          if (loginApis.includes(api)) this.#clients.delete(`${listener} ${user}`)
          if (api === deleteTopics && errorCodesIn(response)[0] === 0)
            this.#existing = { ...this.#existing, topicId: await this.#createTopic(this.#existing.topic) }
        }
  }

  async #record(label: string, sent: Promise<unknown>, keepsAll = false): Promise<unknown> {
    const response = await sent.catch((error: unknown) => {
      if (error instanceof ConnectionLost) return "closed"
      throw new Error(`${label}: ${error}`)
    })
    this.answers.set(label, JSON.stringify(comparable(response, keepsAll)))
    return response
  }

  /** Compares the whole responses to valid and invalid ACLs and filters. */
  async #manageAcls(): Promise<void> {
    const ask = (api: Api, values: Record<string, unknown>) =>
      this.#record(`${api.name} with ${JSON.stringify(values)}`, this.#admin(api, 3, values), true)
    const filters = [
      ...[1, 2, 3, 4].flatMap((patternTypeFilter) =>
        [1, 2].flatMap((resourceTypeFilter) =>
          ["orders", "orders-x", "*", "", null].map((resourceNameFilter) => ({
            patternTypeFilter,
            resourceTypeFilter,
            resourceNameFilter,
          })),
        ),
      ),
      {
        resourceTypeFilter: 2,
        resourceNameFilter: "orders",
        principalFilter: "User:this-host",
        hostFilter: "127.0.0.1",
      },
      { principalFilter: "User:*" },
      { hostFilter: "192.0.2.1" },
      { operation: 2 },
      { permissionType: 2 },
      { operation: 99 },
      { resourceTypeFilter: 99 },
    ].map((filter) => ({ ...everyAcl, ...filter }))
    for (const filter of filters) await ask(describeAcls, filter)
    const valid = aclOf("new", "allow read topic new")
    const changes = [
      {},
      { resourceName: "" },
      { resourceType: 4 },
      { principal: "new" },
      { principal: "Group:" },
      { host: "" },
      ...["resourceType", "resourcePatternType", "operation", "permissionType"].flatMap((field) =>
        [0, 1, 99].map((code) => ({ [field]: code })),
      ),
    ]
    for (const change of changes) await ask(createAcls, { creations: [valid, { ...valid, ...change }] })
    await ask(deleteAcls, { filters: filters.slice(-7) })
    await ask(deleteAcls, { filters })
  }
}
