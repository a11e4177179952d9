/** Manages exact mirrors. The brokers of the destination do the copying, so a call only changes states and waits. */
import { backoffMs } from "../../core/env/waiting.js"
import { Errors } from "../../core/protocol/errors.js"
import type { RequestInputOf, ResponseOf } from "../../core/protocol/message.js"
import { syncMirror, syncSteps } from "../../core/protocol/messages/sync-mirror.js"
import type { Capabilities } from "../cluster/capabilities.js"
import { BrokerError, ClientError, ConfigError, ConnectionError, TimeoutError } from "../errors.js"
import {
  type ComparisonRequest,
  comparisonRequest,
  purposeOf,
  QuietSource,
  quietMsOf,
  requireAccepted,
} from "./mirror-gate.js"
import { changeMirror, type MirrorChange, mirrorMetadata, summaryOf, viewMirror } from "./mirror-requests.js"
import { aclRules, groupFilter, matching, patternsOf } from "./mirror-rules.js"
import type {
  ComparingMirrors,
  MirrorComparison,
  MirrorDefinition,
  MirrorDescription,
  MirroredPartition,
  MirrorSelection,
  MirrorState,
  MirrorSummary,
} from "./mirror-types.js"
import { accept, type Call, outcome, type Result, type Routing } from "../cluster/routing.js"
import { type OptionNames, refuseUnknownOptions } from "../options/unknown-options.js"

const mirrorSelectionOptionNames: OptionNames<MirrorSelection> = {
  topics: true,
  failBack: true,
  promotion: true,
  accept: true,
  onComparison: true,
  readBytes: true,
  quietMs: true,
  timeout: true,
  signal: true,
  onWaiting: true,
}

type Row = MirroredPartition & { readonly topic: string }
type Synced = ResponseOf<typeof syncMirror>

const includedTopics = "mirror.topics.include"
const pollMs = { first: 20, longest: 250 }
const noticeIntervalMs = 3000
/** Time between two attempts of a promotion while the source changes. */
const promotionPauseMs = 500
/** The broker responds this much earlier than the request's time limit. */
const responseMarginMs = 500
/** Time of a comparison besides the reading of records. */
const comparingMsMax = 60_000

function rowsOf({ mirroredTopics }: MirrorDescription, { topics = [".*"] }: MirrorSelection): Row[] {
  const isSelected = matching(topics)
  return mirroredTopics
    .filter(({ name }) => isSelected(name))
    .flatMap(({ name, partitions }) => partitions.map((each) => ({ ...each, topic: name })))
}

/** Names the first of the partitions. Undefined: there is none. */
function firstOf(rows: readonly Row[], what: (row: Row) => string = ({ state }) => `is ${state}`): string | undefined {
  const [row] = rows
  if (row === undefined) return undefined
  const more = rows.length === 1 ? "" : ` (and ${rows.length - 1} more)`
  return `${row.topic}-${row.partition}${more} ${what(row)}${row.problem === null ? "" : `: ${row.problem}`}`
}

/** The brokers would accept a wrong pattern, and report it only later. */
function checkPatterns(settings: Readonly<Record<string, string | null>>): void {
  for (const name of [includedTopics, "mirror.topics.exclude", "mirror.topic.properties.exclude"])
    matching(patternsOf(settings[name] ?? ""))
  groupFilter(settings["mirror.groups.include"] ?? "", settings["mirror.groups.exclude"] ?? "")
  aclRules(settings["mirror.acl.include"] ?? "")
}

/** Errors: as for the admin client; ClientError with the code MIRROR_NOT_FOUND; TimeoutError with what is missing. */
export class ExactMirrors implements ComparingMirrors {
  readonly #routing: () => Routing
  readonly #capabilities: () => Promise<Capabilities>

  /** @internal */
  constructor(routing: () => Routing, capabilities: () => Promise<Capabilities>) {
    this.#routing = routing
    this.#capabilities = capabilities
  }

  /** False: the cluster is not Ottla, and all other calls are refused. */
  async isSupported(): Promise<boolean> {
    return (await this.#capabilities()).isOttla
  }

  async #begin(selection: MirrorSelection = {}): Promise<Call> {
    refuseUnknownOptions("a call of a mirror", selection, mirrorSelectionOptionNames)
    const { timeout, signal } = selection
    if (!(await this.isSupported()))
      throw new BrokerError(Errors.UNSUPPORTED_VERSION, "exact mirrors", "only Ottla's brokers support them")
    return this.#routing().begin({ signal, ...(timeout !== undefined && { timeout }) })
  }

  async create({ name, settings }: MirrorDefinition): Promise<void> {
    checkPatterns(settings)
    await this.#change(await this.#begin(), name, "create", { settings })
  }

  async alter(name: string, settings: Readonly<Record<string, string | null>>): Promise<void> {
    checkPatterns(settings)
    await this.#change(await this.#begin(), name, "alter", { settings })
  }

  async delete(name: string): Promise<void> {
    await this.#change(await this.#begin(), name, "delete")
  }

  /** Lists the mirrors of the cluster. */
  async list(): Promise<MirrorSummary[]> {
    const found = await mirrorMetadata(this.#routing(), await this.#begin(), { mirrors: null, topics: null })
    return found.mirrors.map((mirror) => summaryOf(mirror, found)).sort((a, b) => (a.name < b.name ? -1 : 1))
  }

  /** Returns the state of a mirror and of its topics. */
  async describe(name: string): Promise<MirrorDescription> {
    return this.#describe(await this.#begin(), name)
  }

  /** Makes ordinary topics refuse all producers, or accept them again. */
  async setReadOnly(topics: readonly string[], isReadOnly: boolean): Promise<Result<{ readonly name: string }>[]> {
    const change = { topics: topics.map((name) => ({ name })) }
    return changeMirror(this.#routing(), await this.#begin(), "", isReadOnly ? "makeReadOnly" : "makeWritable", change)
  }

  async start(name: string, selection: MirrorSelection = {}): Promise<MirrorDescription> {
    const before = patternsOf((await this.#describe(await this.#begin(selection), name)).settings[includedTopics])
    const { topics = before.length > 0 ? before : [".*"] } = selection
    const settings = { [includedTopics]: [...new Set([...before, ...topics])].join(",") }
    checkPatterns(settings)
    if (patternsOf(topics.join(",")).length !== topics.length)
      throw new ConfigError("topics: a pattern is empty or has a comma")
    const needsComparison = selection.onComparison !== undefined || !selection.accept?.includes("all")
    if (selection.failBack === true && needsComparison)
      await this.#requireHarmless(name, comparisonRequest("failBack", { ...selection, topics }), selection)
    const call = await this.#begin(selection)
    await this.#change(call, name, "alter", { settings })
    await this.#sync(call, name, selection.failBack === true ? "failBack" : "findTopics", topics)
    return this.#leave(call, name, { ...selection, topics }, ["LOG_ALIGNMENT", "EPOCH_FENCING"])
  }

  /** Stops copying until `resume`. */
  pause(name: string, selection: MirrorSelection = {}): Promise<MirrorDescription> {
    return this.#act(name, "pause", selection, ["PAUSING"])
  }

  /** Continues copying after `pause`. */
  resume(name: string, selection: MirrorSelection = {}): Promise<MirrorDescription> {
    return this.#act(name, "resume", selection, [])
  }

  recover(name: string, selection: MirrorSelection = {}): Promise<MirrorDescription> {
    return this.#act(name, "recover", selection, [])
  }

  async stop(name: string, selection: MirrorSelection = {}): Promise<MirrorDescription> {
    return this.#stop(await this.#begin(selection), name, selection)
  }

  async compare(name: string, selection: MirrorSelection = {}): Promise<MirrorComparison> {
    refuseUnknownOptions("a call of a mirror", selection, mirrorSelectionOptionNames)
    const started = selection.failBack ? patternsOf((await this.describe(name)).settings[includedTopics]) : []
    const topics = selection.topics ?? (started.length > 0 ? started : undefined)
    return this.#compare(name, comparisonRequest(purposeOf(selection), { ...selection, topics }), selection)
  }

  async #compare(
    name: string,
    { topics, ...request }: ComparisonRequest,
    { signal }: MirrorSelection,
  ): Promise<MirrorComparison> {
    const call = await this.#begin({ timeout: request.readMs + comparingMsMax, signal })
    const asked = { ...request, accept: [...request.accept], id: this.#routing().newRequestId() }
    const { comparisons } = await this.#sync(call, name, "compare", topics, [asked])
    return comparisons[0] as MirrorComparison
  }

  async #requireHarmless(name: string, request: ComparisonRequest, selection: MirrorSelection): Promise<void> {
    const comparison = await this.#compare(name, request, selection)
    selection.onComparison?.(comparison)
    requireAccepted(comparison, request)
  }

  async promote(name: string, selection: MirrorSelection = {}): Promise<MirrorDescription> {
    const [request, quietMs] = [comparisonRequest("promote", selection), quietMsOf(selection)]
    const call = await this.#begin(selection)
    const { topics = [".*"], onWaiting } = selection
    const active = (mirror: MirrorDescription): Row[] => {
      const rows = rowsOf(mirror, selection).filter(({ state }) => !state.startsWith("STOP"))
      const stuck = firstOf(rows.filter(({ state }) => state === "FAILED" || state.startsWith("PAUS")))
      if (stuck === undefined) return rows
      throw new ClientError(
        "MIRROR_NOT_RUNNING",
        `resume or recover the mirror ${name} first, or stop it: ${stuck}`,
        false,
      )
    }
    if (active(await this.#describe(call, name)).length === 0) return this.#stop(call, name, selection)
    let { ends } = await this.#sync(call, name, "readEnds", topics)
    const isSelected = matching(topics)
    const left = (await this.#describe(call, name)).skipped.find(
      (each) => each.kind === "topic" && isSelected(each.name),
    )
    if (left !== undefined) {
      const message = `the topic ${left.name} is not copied, and is not in mirror.topics.exclude: ${left.reason}`
      throw new ClientError("MIRROR_NOT_RUNNING", message, false)
    }
    const { clock } = this.#routing().cluster.env
    const source = new QuietSource(quietMs)
    source.obstacle(ends, clock.monotonicMs())
    // A time limit that is shorter than the quiet time must not refuse every promotion.
    const longer = { ...call, deadlineMs: Math.max(call.deadlineMs, clock.monotonicMs() + 2 * quietMs) }
    const wait = this.#waiting(longer, name, selection)
    for (;;) {
      const wanted = new Map(ends.map(({ name: topic, offsets }) => [topic, offsets]))
      const missing = (row: Row) => (wanted.get(row.topic)?.[row.partition] ?? 0) - (row.mirroredOffset ?? 0)
      await this.#until(longer, name, wait, (mirror) =>
        firstOf(
          active(mirror).filter((row) => row.state !== "MIRRORING" || missing(row) > 0),
          (row) => (row.state === "MIRRORING" ? `lacks ${missing(row)} offsets` : `is ${row.state}`),
        ),
      )
      ends = (await this.#sync(longer, name, "readEnds", topics)).ends
      const obstacle = source.obstacle(ends, clock.monotonicMs())
      if (obstacle === undefined) break
      await wait(obstacle, promotionPauseMs)
    }
    // Each further step has a time limit of its own.
    await this.#requireHarmless(name, request, selection)
    const synced = await this.#sync(await this.#begin(selection), name, "copyMetadata", topics)
    // This throws if the source has grown during the comparison.
    source.obstacle(synced.ends, clock.monotonicMs())
    for (const group of synced.activeGroups)
      onWaiting?.(`the group ${group} has members in the source. Its later commits are not copied`)
    // A topic that was found meanwhile is stopped too, and is new.
    return this.#stop(await this.#begin(selection), name, selection)
  }

  async #describe(call: Call, name: string): Promise<MirrorDescription> {
    return (await viewMirror(this.#routing(), call, name)).description
  }

  async #change(call: Call, name: string, action: Parameters<typeof changeMirror>[3], change?: MirrorChange) {
    for (const { error } of await changeMirror(this.#routing(), call, name, action, change)) if (error) throw error
  }

  async #act(
    name: string,
    action: "pause" | "resume" | "recover",
    selection: MirrorSelection,
    passing: readonly MirrorState[],
  ): Promise<MirrorDescription> {
    const call = await this.#begin(selection)
    await this.#changeTopics(call, name, action, rowsOf(await this.#describe(call, name), selection))
    return this.#leave(call, name, selection, passing)
  }

  #changeTopics(call: Call, name: string, action: "pause" | "resume" | "recover" | "stop", rows: readonly Row[]) {
    const topics = [...new Set(rows.map(({ topic }) => topic))].map((topic) => ({ name: topic }))
    return this.#change(call, name, action, { topics })
  }

  /** The patterns are removed first, so that no topic is added behind the stop. */
  async #stop(call: Call, name: string, selection: MirrorSelection): Promise<MirrorDescription> {
    const before = patternsOf((await this.#describe(call, name)).settings[includedTopics])
    const kept = before.filter((pattern) => selection.topics?.includes(pattern) === false)
    if (kept.length < before.length)
      await this.#change(call, name, "alter", { settings: { [includedTopics]: kept.join(",") || null } })
    return this.#until(call, name, this.#waiting(call, name, selection), async (mirror) => {
      const left = rowsOf(mirror, selection).filter(({ state }) => state !== "STOPPED")
      const running = left.filter(({ state }) => state !== "STOPPING")
      if (running.length > 0) await this.#changeTopics(call, name, "stop", running)
      return firstOf(left)
    })
  }

  #leave(call: Call, name: string, selection: MirrorSelection, states: readonly MirrorState[]) {
    return this.#until(call, name, this.#waiting(call, name, selection), (mirror) =>
      firstOf(rowsOf(mirror, selection).filter(({ state }) => states.includes(state))),
    )
  }

  /** `obstacle` returns undefined when the wait is over. */
  async #until(
    call: Call,
    name: string,
    wait: (reason: string, delayMs: number) => Promise<void>,
    obstacle: (mirror: MirrorDescription) => string | undefined | Promise<string | undefined>,
  ): Promise<MirrorDescription> {
    for (let attempts = 1; ; attempts++) {
      const mirror = await this.#describe(call, name)
      const reason = await obstacle(mirror)
      if (reason === undefined) return mirror
      await wait(reason, backoffMs(attempts, pollMs.first, pollMs.longest))
    }
  }

  /** Returns a function that pauses, or throws the reason if there is no time for another attempt. */
  #waiting(call: Call, name: string, { onWaiting }: MirrorSelection) {
    const routing = this.#routing()
    let noticedLeftMs = routing.leftMs(call)
    return async (reason: string, delayMs: number): Promise<void> => {
      const leftMs = routing.leftMs(call)
      if (leftMs <= delayMs + responseMarginMs)
        throw new TimeoutError(`the mirror ${name} is not ready in time: ${reason}`)
      if (noticedLeftMs - leftMs >= noticeIntervalMs) {
        noticedLeftMs = leftMs
        onWaiting?.(`waiting: ${reason}`)
      }
      await routing.pause(delayMs, call)
    }
  }

  #sync(
    call: Call,
    mirror: string,
    step: keyof typeof syncSteps,
    topics: readonly string[],
    comparisons: RequestInputOf<typeof syncMirror>["comparisons"] = [],
  ): Promise<Synced> {
    const routing = this.#routing()
    const what = `mirror ${mirror}`
    const synced = routing.one(call, async () => {
      const { linkBroker, metadataOffset } = await viewMirror(routing, call, mirror)
      if (linkBroker === undefined) accept(Errors.COORDINATOR_NOT_AVAILABLE, what, "no broker copies its metadata")
      const limitMs = Math.min(routing.leftMs(call), routing.cluster.options.requestTimeoutMs)
      const timeoutMs = Math.round(Math.max(limitMs / 2, limitMs - responseMarginMs))
      const request = { mirror, step: syncSteps[step], topics: [...topics], metadataOffset, timeoutMs, comparisons }
      const answer = await routing.node(linkBroker!, syncMirror, request, call)
      if (answer.errorCode === Errors.UNKNOWN_SERVER_ERROR)
        return { error: new ClientError("MIRROR_SYNC_FAILED", `${what}: ${answer.errorMessage}`, true) }
      return outcome(answer.errorCode, what, answer, answer.errorMessage)
    })
    return synced.catch((error: unknown) => {
      // These errors are retried until the time is over.
      const isLate = error instanceof ConnectionError || (error instanceof BrokerError && error.retriable)
      throw isLate ? new TimeoutError(error.message) : error
    })
  }
}
