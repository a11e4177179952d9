/** Decides at the start whether an application can continue with the offsets and the state that are left of it. */
import type { TopicPartition } from "../../client/consumer/record-reader.js"
import { inputTopicsOf } from "../../core/assignment/streams-topology.js"
import { hasAnyWritten, hasWritten } from "../engine/commit-metadata.js"
import { StreamsError } from "../errors.js"
import type { EarlierRun } from "../formats/earlier-run.js"
import { FormatTopic } from "../formats/format-topic.js"
import { formatsTopic } from "../plan/own-topics.js"
import type { Plan, Subtopology } from "../plan/plan.js"
import { copyKey, type OffsetCopies, type OffsetCopy } from "./offset-copies.js"

/** Assumed if the brokers do not tell their setting. No version of Kafka has a shorter default. */
const offsetsRetentionMinutesDefault = 1440
/** With its default, Ottla can let offsets expire after a week: if too many groups have no members, and up to 0.6. */
const shortestDefaultMinutes = 7 * 1440
/** The rest allows for different clocks. */
const trustedPart = 0.9

export const offsetsWithoutState = (applicationId: string, changelog: string): StreamsError =>
  new StreamsError(
    "OFFSETS_WITHOUT_STATE",
    `the group ${applicationId} has offsets, but the state in the topic ${changelog} is gone, so results would lack ` +
      `the earlier records. To process all records again, run: ottla streams reset ${applicationId}. ` +
      "To continue with an empty store, give it another name and list the old one in removedStores",
  )

export class Remains {
  constructor(
    private readonly run: EarlierRun,
    private readonly plan: Plan,
    private readonly copies: OffsetCopies,
    private readonly isTransactional: boolean,
  ) {}

  /** Opens the copies, and tells `run` those that replace offsets. Errors: StreamsError; those of the client. */
  async settle(): Promise<void> {
    const { run, copies } = this
    if (this.plan.subtopologies.length === 0) return
    const lone = await this.#copiesWithoutOffset()
    const current = await this.#ofPresentTopics(lone)
    const hasOffsets = (await run.offsets()).length > 0
    const sources = this.plan.subtopologies.flatMap(({ sourceTopics }) => sourceTopics)
    // If a user has set the offsets of the sources, the repartition topics still continue where they were.
    const doubtful = current.filter(({ topic }) => !hasOffsets || sources.includes(topic))
    const outdated = doubtful.length > 0 && (await this.#wereGivenUp(doubtful, lone)) ? doubtful : []
    if (!hasOffsets) await this.#refuseLoneState(outdated.length > 0 ? [] : lone, outdated)
    else if (await this.#hasProcessed(sources)) {
      await this.#refuseLoneOffsets()
      for (const subtopology of this.plan.subtopologies) await this.#refuseLoneTasks(subtopology)
    }
    await copies.open(outdated)
    if (outdated.length > 0)
      this.#warn(
        "offsets of the group were deleted, or all state after their expiry, so their partitions start as new ones",
      )
    else if (current.length > 0) {
      run.addOffsets(current.map((copy) => ({ ...copy, offset: BigInt(copy.offset) })))
      this.#warn(
        `offsets of the group are gone, so the application continues at their copies in ${copies.topic}. ` +
          `To process all records again, run: ottla streams reset ${this.plan.applicationId}`,
      )
    }
  }

  async #hasProcessed(topics: readonly string[]): Promise<boolean> {
    return (await Promise.all(topics.map((topic) => this.run.hasProcessed(topic)))).includes(true)
  }

  #warn(message: string): void {
    this.run.client.cluster.env.log.log("warn", message)
  }

  #partitionsOf(topics: readonly string[]): TopicPartition[] {
    return topics.flatMap((topic) =>
      Array.from({ length: this.run.topics.get(topic) ?? 0 }, (_, partition) => ({ topic, partition })),
    )
  }

  async #copiesWithoutOffset(): Promise<OffsetCopy[]> {
    const { run, plan } = this
    const known = new Set((await run.offsets()).map(copyKey))
    const inputs = plan.subtopologies.flatMap(inputTopicsOf)
    if (this.#partitionsOf(inputs).every((each) => known.has(copyKey(each)))) return []
    // While the group has offsets, those of former sources do not matter.
    const lone = [...(await this.copies.read()).values()].filter(
      (copy) => !known.has(copyKey(copy)) && (known.size === 0 || inputs.includes(copy.topic)),
    )
    if (lone.length === 0) return []
    // Another process may have committed in the meantime.
    for (const each of await run.admin.listGroupOffsets(plan.applicationId)) known.add(copyKey(each))
    return lone.filter((copy) => !known.has(copyKey(copy)))
  }

  /** The offsets of a deleted topic mean nothing in a new one with its name. */
  async #ofPresentTopics(copies: readonly OffsetCopy[]): Promise<OffsetCopy[]> {
    const names = [...new Set(copies.map(({ topic }) => topic))].filter((topic) => this.run.topics.has(topic))
    if (names.length === 0) return []
    const ids = (await this.run.admin.describeTopics(names)).map((described) => {
      if (described.error !== undefined) throw described.error
      return described.topicId
    })
    return copies.filter(({ topicId }) => ids.includes(topicId))
  }

  /** A user has deleted all state, or the offsets of `copies` while they were too young to expire. */
  async #wereGivenUp(copies: readonly OffsetCopy[], all: readonly OffsetCopy[]): Promise<boolean> {
    // Another process has decided this, and the offsets of its commit can appear later than their copies.
    if (await this.run.hasMembers()) {
      this.copies.forget()
      return false
    }
    const { topics, client } = this.run
    const own = [...topics.keys()].filter((topic) => topic.startsWith(`${this.plan.applicationId}-`))
    const withState = all.filter(({ metadata }) => hasAnyWritten(metadata))
    const isStateLeft = withState.some(({ metadata }) => own.some((topic) => hasWritten(metadata, topic)))
    if (withState.length > 0 && !isStateLeft && (await this.run.offsets()).length === 0) return true
    const expiredBeforeMs = client.cluster.env.clock.wallMs() - (await this.#offsetsRetentionMs()) * trustedPart
    return copies.some(({ writtenAtMs }) => writtenAtMs > expiredBeforeMs)
  }

  /** Offsets cannot have expired earlier. */
  async #offsetsRetentionMs(): Promise<number> {
    const { admin } = this.run
    const name = String((await admin.describeCluster()).brokers[0]?.id)
    const keys = ["offsets.retention.minutes"]
    const [result] = await admin.describeConfigs([{ type: "broker", name, keys }]).catch(() => [])
    const configs = result === undefined || result.error !== undefined ? [] : result.configs
    const minutes = Number(configs[0]?.value ?? offsetsRetentionMinutesDefault)
    return (configs[0]?.source === "default" ? Math.min(minutes, shortestDefaultMinutes) : minutes) * 60_000
  }

  /** The group has no offsets. `kept`: the copies, which tell whose state the changelogs are. */
  async #refuseLoneState(kept: readonly OffsetCopy[], outdated: readonly OffsetCopy[]): Promise<void> {
    const { run, plan } = this
    const id = plan.applicationId
    const changelog = await this.#changelogWithout(kept, this.#changelogsOf(plan.subtopologies))
    if (changelog === undefined) return
    const [group] = await run.admin.describeGroupDetails([id])
    if (group!.error !== undefined && group!.error.code !== "GROUP_ID_NOT_FOUND") throw group!.error
    // Another process has passed this check.
    if (group!.error === undefined && group!.members.length > 0) return
    const problem = `the topic ${changelog} has state, but the group ${id} has no offsets, so records may count twice`
    // A group ends when its offsets expire. Without transactions, changes are stored before the first commit, or
    // another program may have filled the changelog before the first start.
    const mayBeNew =
      (group!.error === undefined && group!.state !== "Dead") ||
      (!this.isTransactional && (run.topics.has(this.copies.topic) || !run.topics.has(formatsTopic(id))))
    if (mayBeNew && outdated.length === 0) return this.#warn(problem)
    throw this.#stateWithoutOffsets(problem)
  }

  /** The group has offsets. Apache Kafka lets those of a quiet partition expire before the others. */
  async #refuseLoneTasks(subtopology: Subtopology): Promise<void> {
    const { run } = this
    const id = this.plan.applicationId
    const inputs = inputTopicsOf(subtopology)
    const offsets = (await run.offsets()).filter(({ topic }) => inputs.includes(topic))
    const changelogs = this.#changelogsOf([subtopology])
    const known = new Set(offsets.map(({ partition }) => partition))
    const lone = this.#partitionsOf(subtopology.sourceTopics).filter(({ partition }) => !known.has(partition))
    const copies = lone.length === 0 ? [] : [...(await this.copies.read()).values()]
    for (const { topic, partition } of lone) {
      const own = changelogs.filter((each) => each.partition === partition)
      const changelog = await this.#changelogWithout(copies, own)
      if (changelog === undefined || !(await run.hasRecords(topic, partition))) continue
      if (await run.hasMembers()) return
      const problem =
        `the topic ${changelog} has state, but the group ${id} has no offset for ${topic}-${partition}, ` +
        "so records may count twice"
      // A source without any offset may be new. Without transactions, changes are stored before the first commit.
      if (!this.isTransactional || !offsets.some((each) => each.topic === topic)) this.#warn(problem)
      else throw this.#stateWithoutOffsets(problem, `--topic ${topic} --partition ${partition}`)
    }
  }

  #stateWithoutOffsets(problem: string, seekFlags?: string): StreamsError {
    const { applicationId: id, subtopologies } = this.plan
    const topics = subtopologies.flatMap(({ sourceTopics }) => sourceTopics.map((topic) => `--topic ${topic}`))
    const seeks = (seekFlags ? [seekFlags] : topics).map((flags) => `ottla group seek ${id} ${flags} --to POSITION`)
    return new StreamsError(
      "STATE_WITHOUT_OFFSETS",
      `${problem}. To process all records again, run: ottla streams reset ${id} ${topics.join(" ")}. ` +
        `To keep the state, set the offsets at which it continues with: ${seeks.join("; ")}`,
    )
  }

  #changelogsOf(subtopologies: readonly Subtopology[]): TopicPartition[] {
    return this.#partitionsOf(subtopologies.flatMap((each) => each.changelogTopics.map(({ name }) => name)))
  }

  /** A changelog with committed records in one of `partitions` that none of these copies has written. */
  async #changelogWithout(
    copies: readonly OffsetCopy[],
    partitions: readonly TopicPartition[],
  ): Promise<string | undefined> {
    const open = partitions.filter(
      ({ topic, partition }) =>
        !copies.some((copy) => copy.partition === partition && hasWritten(copy.metadata, topic)),
    )
    if (open.length === 0) return undefined
    for (const end of await this.run.admin.listOffsets(open.map((each) => ({ ...each, at: "latest" as const })))) {
      if (end.error === undefined && end.offset === 0n) continue
      if (await this.run.hasRecords(end.topic, end.partition)) return end.topic
    }
    return undefined
  }

  /** For the commits of versions without copies, which do not name their changelogs. Each task checks the others. */
  async #refuseLoneOffsets(): Promise<void> {
    const { run, plan, copies } = this
    if (run.topics.has(copies.topic) || !run.topics.has(formatsTopic(plan.applicationId))) return
    for (const subtopology of plan.subtopologies) {
      const missing = subtopology.changelogTopics.filter(({ name }) => !run.topics.has(name))
      if (missing.length === 0 || !(await this.#hasProcessed(inputTopicsOf(subtopology)))) continue
      const recorded = new FormatTopic(run)
      await recorded.open()
      const lost = missing.find(({ name }) => [...recorded.formats.keys()].some((key) => key.startsWith(`${name} `)))
      // Another process may have recorded a new store in the meantime.
      if (lost !== undefined && !(await run.admin.listTopics()).some(({ name }) => name === copies.topic))
        throw offsetsWithoutState(plan.applicationId, lost.name)
    }
  }
}
