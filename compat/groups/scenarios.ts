/**
 * The steps of the group checks. In the first, a group of three members loses one by a kill and one by a clean leave,
 * then stops completely and continues with a new member. In the second, the broker is killed and restarted.
 *
 * Each step has a time limit. `check-delivery.ts` checks the results, and the programs in `members/` use the client
 * libraries.
 */
import { until } from "../../verify/harness/until.js"
import type { CheckContext } from "../check.js"
import { type Address, parseAddress, WireClient } from "../../verify/harness/wire-client.js"
import { Journal } from "./journal.js"
import { checkDelivery, checkLog, type LoggedRecord, type Verdict } from "./check-delivery.js"
import { type Launch, Member } from "./member.js"

export type GroupProtocol = "classic" | "consumer"

export interface GroupClient {
  readonly name: string
  readonly about: string
  /** The group protocols to test. A second word names an assignment strategy within the protocol. */
  readonly protocols: readonly (GroupProtocol | "classic cooperative")[]
  /** See `DeliveryOptions`. The client does the same with Apache Kafka. */
  readonly deliversLate?: boolean
  /** See `Check`. */
  readonly needsCalm?: string
  /** Installs and builds the client. Errors: `Skip`. */
  prepare(): Promise<(args: readonly string[]) => Launch>
}

const partitions = 6
const keys = 60
const batchRecords = 150
const stepTimeoutMs = 40_000
const lookAgainMs = 20
const commitAttemptsMax = 20
const complaintCharactersMax = 300
const keyOf = (value: number) => `key-${value % keys}`

interface ScenarioOptions {
  readonly bootstrap: string
  readonly topic: string
  readonly client: GroupClient
  readonly protocol: GroupClient["protocols"][number]
}

async function withScenario(options: ScenarioOptions, body: (scenario: Scenario) => Promise<string>): Promise<string> {
  const { bootstrap, topic, client, protocol } = options
  const launch = await client.prepare()
  const scenario = new Scenario(client, parseAddress(bootstrap), topic, (role) =>
    launch([role, bootstrap, topic, topic, protocol]),
  )
  try {
    await scenario.begin()
    return await body(scenario)
  } finally {
    await scenario.end()
  }
}

/** Runs the check in which members join and leave. */
export function runMembersScenario(
  context: CheckContext,
  client: GroupClient,
  protocol: GroupClient["protocols"][number],
): Promise<string> {
  const topic = context.topic(`group-${client.name}-${protocol.replace(" ", "-")}`)
  return withScenario({ bootstrap: context.bootstrap, topic, client, protocol }, (scenario) => scenario.loseMembers())
}

/**
 * Runs the check in which the broker is killed and restarted. `killAndStart` resolves when the broker responds again at
 * the same address.
 */
export function runBrokerScenario(
  broker: { readonly bootstrap: string; killAndStart(): Promise<void> },
  client: GroupClient,
  protocol: GroupClient["protocols"][number],
): Promise<string> {
  const options = { bootstrap: broker.bootstrap, topic: "group-over-restarts", client, protocol }
  return withScenario(options, (scenario) => scenario.killBroker(() => broker.killAndStart()))
}

class Scenario {
  readonly #journal = new Journal()
  readonly #members = new Set<Member>()
  #produced = 0
  readonly #ends = new Array<number>(partitions).fill(0)
  #producer: Member | undefined
  #wire: WireClient | undefined

  constructor(
    private readonly client: GroupClient,
    private readonly address: Address,
    private readonly topic: string,
    private readonly launch: (role: "produce" | "consume") => Launch,
  ) {}

  async begin(): Promise<void> {
    await (await this.#client()).createTopic(this.topic, partitions)
    this.#producer = this.#startMember("producer", "produce")
    await this.#producer.reports("ready")
  }

  /** Returns a connection to the broker, which may have restarted since the last call. */
  async #client(): Promise<WireClient> {
    if (this.#wire === undefined || this.#wire.isLost) this.#wire = await WireClient.connect(this.address)
    return this.#wire
  }

  async killBroker(killAndStart: () => Promise<void>): Promise<string> {
    const members = ["a", "b", "c"].map((name) => this.#startMember(name, "consume"))
    await this.#settled(members)
    await this.#produce()
    await this.#seenByMembers()
    for (const member of members) await this.#commit(member)
    await this.#produce()
    await this.#seenByMembers()
    await this.#kill(killAndStart)
    const startedMs = Date.now()
    // New records are needed here: the earlier ones may have been seen only before the kill, and a member that still
    // has its partitions may commit them.
    await this.#produce()
    await this.#seenByMembers()
    const seconds = ((Date.now() - startedMs) / 1000).toFixed(1)
    await this.#settled(members)
    for (const member of members) await this.#commit(member)
    await this.#produce()
    await this.#endMember(members[0]!, () => members[0]!.leave())
    await this.#settled(members.slice(1))
    await this.#seenByMembers()
    await this.#kill(killAndStart)
    // These members end without a commit, so the next member begins at the last committed offsets.
    for (const member of members.slice(1)) await this.#endMember(member, () => member.kill())
    const d = this.#startMember("d", "consume")
    await this.#settled([d])
    await this.#seenByMembers()
    await this.#commit(d)
    await this.#endMember(d, () => d.leave())
    await this.#endMember(this.#producer!, () => this.#producer!.leave())
    const { seen, redelivered } = await this.#checkAll()
    return `${seen} records received, ${redelivered} of them again; all received ${seconds} s after the broker's restart`
  }

  async #kill(killAndStart: () => Promise<void>): Promise<void> {
    this.#journal.add({ kind: "brokerKilled", atMs: Date.now(), member: "broker" })
    await killAndStart()
  }

  async loseMembers(): Promise<string> {
    const [a, b, c] = ["a", "b", "c"].map((name) => this.#startMember(name, "consume")) as [Member, Member, Member]
    await this.#settled([a, b, c])
    await this.#produce()
    await this.#seenByMembers()
    for (const member of [a, b, c]) await this.#commit(member)

    // Records that only `a` has seen, without a commit, must be seen again by the member that takes over its
    // partitions.
    await this.#produce()
    await this.#seenByMembers()
    for (const member of [b, c]) await this.#commit(member)
    const killedMs = Date.now()
    await this.#endMember(a, () => a.kill())
    await this.#settled([b, c])
    await this.#seenByMembers()
    const killSeconds = ((Date.now() - killedMs) / 1000).toFixed(1)

    await this.#produce()
    await this.#seenByMembers()
    for (const member of [b, c]) await this.#commit(member)
    const leftMs = Date.now()
    await this.#endMember(c, () => c.leave())
    await this.#settled([b])
    await this.#produce()
    await this.#seenByMembers()
    const leaveSeconds = ((Date.now() - leftMs) / 1000).toFixed(1)
    await this.#commit(b)

    await this.#produce()
    await this.#seenByMembers()
    await this.#endMember(b, () => b.leave())
    await this.#produce()
    const d = this.#startMember("d", "consume")
    await this.#settled([d])
    await this.#seenByMembers()
    await this.#commit(d)
    await this.#endMember(d, () => d.leave())
    await this.#endMember(this.#producer!, () => this.#producer!.leave())
    const { seen, redelivered, late } = await this.#checkAll()
    const lateNote = late > 0 ? `, ${late} of them late` : ""
    return `${seen} records received, ${redelivered} of them again${lateNote}; all received ${killSeconds} s after a kill and ${leaveSeconds} s after a leave`
  }

  async end(): Promise<void> {
    await Promise.all([...this.#members].map((member) => member.kill()))
    this.#wire?.close()
  }

  #startMember(name: string, role: "produce" | "consume"): Member {
    const member = new Member(name, this.launch(role), this.#journal)
    this.#members.add(member)
    return member
  }

  async #endMember(member: Member, how: () => Promise<void>): Promise<void> {
    this.#members.delete(member)
    await how()
  }

  async #produce(): Promise<void> {
    const answer = await this.#producer!.ask(`produce ${this.#produced} ${batchRecords}`, "produced", "failed")
    if (answer.startsWith("failed")) throw new Error(`produce: ${answer}`)
    this.#produced += batchRecords
    const wire = await this.#client()
    for (let partition = 0; partition < partitions; partition++)
      this.#ends[partition] = (await wire.listOffset(this.topic, partition, -1)).offset
  }

  /** The broker may refuse a commit during a rebalance, so the client is asked again. */
  async #commit(member: Member): Promise<void> {
    for (let attempt = 1; ; attempt++) {
      const answer = await member.ask("commit", "committed", "failed")
      if (answer.startsWith("committed")) return
      if (attempt === commitAttemptsMax)
        throw new Error(`${member.name} could not commit after ${commitAttemptsMax} attempts: ${answer}`)
      await new Promise((resolve) => setTimeout(resolve, 10 * lookAgainMs))
    }
  }

  /** Waits until each partition is owned by exactly one of these members, and the partitions are distributed evenly. */
  async #settled(members: readonly Member[]): Promise<void> {
    await this.#until("settle", () => {
      const owned = members.map(({ name }) => this.#journal.owned(name))
      const sizes = owned.map(({ size }) => size)
      const distinct = new Set(owned.flatMap((one) => [...one])).size
      const total = sizes.reduce((sum, size) => sum + size, 0)
      return distinct === partitions && total === partitions && Math.max(...sizes) - Math.min(...sizes) <= 1
    })
  }

  /** Waits until, in each partition, a running member has seen all records or all records are committed. */
  async #seenByMembers(): Promise<void> {
    await this.#until("receive all records", () =>
      this.#ends.every(
        (end, partition) => this.#journal.position(partition) >= end || this.#journal.committed(partition) >= end,
      ),
    )
  }

  async #until(what: string, isMet: () => boolean): Promise<void> {
    const read = (): boolean => {
      for (const member of this.#members) member.check()
      return isMet()
    }
    await until(`the group must ${what}`, read, {
      withinMs: stepTimeoutMs,
      everyMs: lookAgainMs,
      state: () => this.#state(),
    })
  }

  #state(): string {
    const owned = [...this.#members].map(({ name }) => `${name} [${[...this.#journal.owned(name)].sort().join(" ")}]`)
    const offsets = this.#ends.map(
      (end, partition) => `${this.#journal.committed(partition)}<=${this.#journal.position(partition)}<=${end}`,
    )
    const complaints = [...this.#members].filter(({ errors }) => errors !== "")
    const errors = complaints.map(({ name, errors }) => `\n${name}: ${errors.slice(-complaintCharactersMax)}`).join("")
    return `${owned.join(" ")}, committed<=received<=end ${offsets.join(" ")}${errors}`
  }

  async #checkAll(): Promise<Verdict> {
    const log: LoggedRecord[][] = []
    const wire = await this.#client()
    for (let partition = 0; partition < partitions; partition++) {
      const records: LoggedRecord[] = []
      for await (const { key, value } of wire.readPartition(this.topic, partition))
        records.push({ key: String(key), value: String(value) })
      log.push(records)
    }
    const verdict = checkDelivery(log, this.#journal.entries, this.client)
    const logFaults = checkLog(log, this.#produced, keyOf)
    const faults = [...logFaults, ...verdict.faults]
    if (faults.length > 0)
      throw new Error(
        `${logFaults.length + verdict.faultCount} faults in ${verdict.seen} received records\n${faults.join("\n")}`,
      )
    return verdict
  }
}
