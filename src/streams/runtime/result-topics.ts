/**
 * Keeps the retention of result topics from deleting the results of old records as soon as they are written.
 *
 * The application raises the retention of a topic that it has created. It does not change an existing topic: if the
 * default retention would delete the results there, its first start fails. A topic's own `retention.ms` is accepted.
 */
import { thrownText } from "../../client/thrown-text.js"
import { pause } from "../../core/env/waiting.js"
import { RecordDecoder } from "../engine/record-decoder.js"
import { StreamsError } from "../errors.js"
import type { EarlierRun } from "../formats/earlier-run.js"
import { sampleSources } from "../formats/source-samples.js"
import { type GraphNode, parentsIn, withUpstream } from "../plan/graph.js"
import type { Plan } from "../plan/plan.js"
import { type ResultSource, type Retention, resultRetention, resultTimeOf, retentionsOf } from "./result-retention.js"

/** Some brokers learn of a new topic later than the one that has reported it. */
const describeAttemptsMax = 10
const describePauseMs = 100

interface Source extends ResultSource {
  readonly topic: string
  readonly decoder: RecordDecoder | undefined
  ageMs: number
  /** The oldest time among the sampled records that the application will read. */
  oldestMs: number
}

export class ResultTopics {
  readonly #nodes: readonly GraphNode[]
  readonly #letterTopics: readonly string[]
  /** By topic. Each source is described and sampled once. */
  readonly #sources = new Map<string, Source>()

  constructor(
    private readonly run: EarlierRun,
    private readonly plan: Plan,
  ) {
    this.#nodes = plan.subtopologies.flatMap(({ nodes }) => nodes)
    this.#letterTopics = plan.deadLetterTopics.concat(run.settings.deadLetterTopic ?? [])
  }

  /** Call it at the start, when the missing topics have been created. Errors: StreamsError; those of the client. */
  async prepare(): Promise<void> {
    const { run, plan } = this
    const { deadLetterTopic = [] } = run.settings
    const topics = [...new Set(plan.subtopologies.flatMap(({ sinkTopics }) => sinkTopics).concat(deadLetterTopic))]
    for (const topic of topics) if (!run.topics.has(topic)) await this.created(topic)
    const sources = plan.subtopologies.flatMap(({ sourceTopics }) => sourceTopics)
    if ((await Promise.all(sources.map((topic) => run.hasProcessed(topic)))).includes(true)) return
    for (const [topic, retention] of await retentionsOf(run.admin, topics)) await this.#check(topic, retention)
  }

  /** The broker has created this topic for the application. Errors: those of the client. */
  async created(topic: string): Promise<void> {
    const { admin, client } = this.run
    const { log, timers } = client.cluster.env
    let retention = (await retentionsOf(admin, [topic])).get(topic)
    for (let attempts = 1; retention === undefined && attempts < describeAttemptsMax; attempts++) {
      await pause(timers, describePauseMs)
      retention = (await retentionsOf(admin, [topic])).get(topic)
    }
    const neededMs = retention && (await this.#neededMs(topic, retention))
    if (neededMs === undefined) return
    const changes = [{ name: "retention.ms", value: String(neededMs) }]
    const { error } = (await admin.incrementalAlterConfigs([{ type: "topic", name: topic, changes }]))[0]!
    if (error === undefined) return log.log("info", `the topic ${topic} was created with retention.ms=${neededMs}`)
    log.log("warn", `the topic ${topic} keeps results for less time than their sources. ${remedy(topic, neededMs)}`, {
      error: thrownText(error),
    })
  }

  async #check(topic: string, retention: Retention): Promise<void> {
    const neededMs = await this.#neededMs(topic, retention)
    if (neededMs === undefined) return
    const { clock, log } = this.run.client.cluster.env
    const expired = (await this.#sourcesOf(topic, retention)).filter(
      (source) =>
        source.oldestMs < clock.wallMs() - retention.ms &&
        resultRetention([source], undefined, retention.ms) !== undefined,
    )
    const different = expired.find((source) => source.retention !== undefined && source.retention.ms !== retention.ms)
    const source = different ?? expired[0]
    if (source === undefined) return
    const text =
      `the topic ${topic} would delete records from ${source.topic} within minutes: their times go back to ` +
      `${new Date(source.oldestMs).toISOString()}, and it has the default retention.ms=${retention.ms}. ` +
      `${remedy(topic, neededMs)}. Any retention.ms that is set on the topic is accepted`
    // A dead letter may never be written, and running members have begun already.
    if (different === undefined || this.#letterTopics.includes(topic) || (await this.run.hasMembers()))
      log.log("warn", text)
    else throw new StreamsError("RESULTS_WOULD_EXPIRE", text)
  }

  /** Undefined: the retention of the topic stays. */
  async #neededMs(topic: string, retention: Retention): Promise<number | undefined> {
    if (retention.isOwn || retention.usesAppendTime || retention.ms === Number.POSITIVE_INFINITY) return undefined
    return resultRetention(await this.#sourcesOf(topic, retention), undefined, retention.ms)
  }

  /** The nodes whose records get into a topic with their times. A table that a stream looks up is not among them. */
  #writersOf(topic: string): Iterable<GraphNode> {
    if (this.#letterTopics.includes(topic)) return this.#nodes
    const named = this.#nodes.filter(({ sink }) => sink?.topic?.name === topic && !sink.topic.isInternal)
    const sinks = named.length > 0 ? named : this.#nodes.filter(({ sink }) => sink && sink.topic === undefined)
    return withUpstream(sinks, parentsIn(this.#nodes))
  }

  async #sourcesOf(topic: string, { ms }: Retention): Promise<Source[]> {
    const inputs = [...this.#writersOf(topic)].flatMap(({ source }) =>
      (source?.topics ?? []).flatMap((use) => (use.isInternal ? [] : { use, timestamp: source!.timestamp })),
    )
    const unknown = inputs.filter(({ use }) => !this.#sources.has(use.name))
    const names = unknown.map(({ use }) => use.name)
    const retentions = await retentionsOf(this.run.admin, names)
    const sources = unknown.map(
      ({ use, timestamp }): Source => ({
        topic: use.name,
        retention: retentions.get(use.name),
        decoder: timestamp && new RecordDecoder(use.name, use, timestamp),
        ageMs: 0,
        oldestMs: Number.POSITIVE_INFINITY,
      }),
    )
    await this.#sample(sources.filter(({ decoder, retention }) => decoder !== undefined || (retention?.ms ?? 0) > ms))
    for (const source of sources) this.#sources.set(source.topic, source)
    return inputs.map(({ use }) => this.#sources.get(use.name)!)
  }

  #sample(sources: readonly Source[]): Promise<void> {
    const byTopic = new Map(sources.map((source) => [source.topic, source]))
    return sampleSources(this.run, this.plan, [...byTopic.keys()], async (record, willBeRead) => {
      const source = byTopic.get(record.topic)!
      const time = source.decoder === undefined ? record.timestamp : await resultTimeOf(source.decoder, record)
      if (time === undefined || time < 0) return
      source.ageMs = Math.max(source.ageMs, record.timestamp - time)
      if (willBeRead) source.oldestMs = Math.min(source.oldestMs, time)
    })
  }
}

const remedy = (topic: string, ms: number): string =>
  `To keep them, run: ottla topic alter ${topic} -c retention.ms=${ms}`
