/**
 * The link of one mirror: runs the tasks that copy topics, settings, groups and ACLs, as a client of both clusters.
 *
 * Two brokers can run it for a moment. So each task compares both clusters again, and each change can be repeated.
 */
import { mirrorClientId } from "../../../broker/requests/mirror-client.js"
import type { PublishedMetadata } from "../../../broker/requests/published-metadata.js"
import type { MirrorTasks } from "../../../broker/requests/services.js"
import type { ComparisonRequest } from "../../../client/admin/mirror-gate.js"
import { matching, type NameFilter } from "../../../client/admin/mirror-rules.js"
import { Routing } from "../../../client/cluster/routing.js"
import { ClientCore } from "../../../client/core.js"
import { type MirrorSettings, mirrorNumber, mirrorText, sourceAddresses } from "../../../core/config/mirror-configs.js"
import type { Env } from "../../../core/env/env.js"
import { resultWithin } from "../../../core/env/waiting.js"
import { mirrorByName } from "../../../broker/metadata/mirrors.js"
import type { PeerAddress } from "../../../core/net/peer.js"
import { Errors } from "../../../core/protocol/errors.js"
import type { RequestOf, ResponseInputOf } from "../../../core/protocol/message.js"
import { type syncMirror, syncSteps } from "../../../core/protocol/messages/sync-mirror.js"
import { openSourceSecurity } from "../../../broker/replication/mirror/source-security.js"
import type { ConnectionSecurity } from "../../../core/security/connection-security.js"
import { copyAcls } from "./acls.js"
import { readSourceEnds } from "../compare/source-ends.js"
import { Comparisons } from "./comparisons.js"
import { GroupCopier } from "./groups.js"
import {
  activeTopics,
  isAtSource,
  isPaused,
  type LinkHome,
  type LinkRun,
  readSourceTopics,
  type Site,
} from "./link-run.js"
import { problemOf, RepeatedTask } from "../repeated-task.js"
import { copySettings } from "./topic-settings.js"
import { TopicFinder, type TopicRequest } from "./topics.js"

export interface LinkOptions extends LinkHome {
  readonly metadata: PublishedMetadata
  /** This broker's listener for other brokers, and its login there. */
  readonly address: () => PeerAddress
  readonly security: ConnectionSecurity | undefined
  readonly isCutOff: () => boolean
}

type Response = ResponseInputOf<typeof syncMirror>
type TaskName = "topics" | "settings" | "groups" | "acls"

/** New topics, and offsets that wait for their records, are not left for a whole interval. */
const shortIntervalMs = 3000
/** Time limits of one call, with its retries. A source that does not respond must be reported soon. */
const callTimeoutsMs = { source: 10_000, destination: 30_000 }
const syncMsMax = 120_000
const skippedMax = 1000

const connectionOf = (settings: MirrorSettings): string =>
  JSON.stringify([...settings].filter(([name]) => !name.startsWith("mirror.")).sort())

function openSite(
  env: Env,
  addresses: readonly PeerAddress[],
  security: ConnectionSecurity | undefined,
  requestTimeoutMs: number,
  callTimeoutMs: number,
) {
  const bootstrap = addresses.map(({ host, port }) => `${host.includes(":") ? `[${host}]` : host}:${port}`)
  const options = {
    bootstrap,
    clientId: mirrorClientId,
    allowAutoTopicCreation: false,
    requestTimeout: requestTimeoutMs,
  }
  const client = new ClientCore(env, options, undefined, security)
  const routing = new Routing(env, client.cluster, callTimeoutMs)
  return { admin: client.impatientAdmin({ timeout: callTimeoutMs }), routing, close: () => void client.close() }
}

const retryMsMax = 10_000

type OpenSite = Site & { close(): void }

export class MirrorLink {
  readonly #tasks: Record<TaskName, RepeatedTask>
  readonly #skipped = new Map<TaskName, MirrorTasks["skipped"]>()
  readonly #groups = new GroupCopier()
  /** For the next run of the task "topics". */
  readonly #requests = new Set<TopicRequest>()
  readonly #comparisons = new Comparisons(async () => {
    await Promise.all(Object.values(this.#tasks).map((task) => task.run()))
    return { ...(await this.#newRun(() => {})), uncorrected: this.#groups.uncorrected }
  })
  readonly #destination: OpenSite
  #source: Promise<OpenSite> | undefined
  #settings: MirrorSettings | undefined
  #isClosed = false

  constructor(
    private readonly name: string,
    private readonly options: LinkOptions,
  ) {
    const limitMs = callTimeoutsMs.destination
    this.#destination = openSite(options.env, [options.address()], options.security, limitMs, limitMs)
    const finder = new TopicFinder()
    const intervalMs = (run: LinkRun, what = "metadata") =>
      mirrorNumber(run.settings, `mirror.${what}.refresh.interval.ms`)
    this.#tasks = {
      topics: this.#task("topics", async (run) => {
        const requests = [...this.#requests]
        this.#requests.clear()
        let hasAdded = false
        for (const request of requests.length === 0 ? [undefined] : requests)
          if (await finder.run(run, request)) hasAdded = true
        if (hasAdded) for (const task of ["settings", "groups", "acls"] as const) void this.#tasks[task].run()
        return Math.min(shortIntervalMs, intervalMs(run))
      }),
      settings: this.#task("settings", (run) => copySettings(run).then(() => intervalMs(run))),
      groups: this.#task("groups", async (run) =>
        Math.min(intervalMs(run, "groups"), (await this.#groups.run(run)) ? Number.POSITIVE_INFINITY : shortIntervalMs),
      ),
      acls: this.#task("acls", (run) => copyAcls(run).then(() => intervalMs(run))),
    }
  }

  #task(task: TaskName, work: (run: LinkRun) => Promise<number>): RepeatedTask {
    const isIdle = (): boolean => {
      const topics = activeTopics(this.options.metadata.image, this.name)
      const isOff = (what: string) => mirrorText(this.#settings!, `mirror.${what}.include`) === ""
      if (task === "topics") return topics.length === 0 && isOff("topics")
      return topics.every(isPaused) || (task !== "settings" && isOff(task === "acls" ? "acl" : task))
    }
    return new RepeatedTask(this.options.env, { mirror: this.name, task, retryMsMax, isIdle }, async () => {
      const skipped = new Map<string, MirrorTasks["skipped"][number]>()
      const skip: LinkRun["skip"] = (kind, name, text) => {
        // The errors of the client begin with their item.
        const item = `${kind} ${name}: `
        const reason = text.startsWith(item) ? text.slice(item.length) : text
        if (skipped.size < skippedMax) skipped.set(`${kind} ${name}`, { kind, name, reason: problemOf(reason) })
      }
      const delayMs = await work(await this.#newRun(skip))
      const known = new Set(this.#skipped.get(task)?.map(({ name }) => name))
      const [first, ...others] = [...skipped.values()].filter(({ name }) => !known.has(name))
      if (first !== undefined)
        this.options.env.log.log("info", "a mirror leaves something out", {
          mirror: this.name,
          ...first,
          others: others.length,
        })
      this.#skipped.set(task, [...skipped.values()])
      return delayMs
    })
  }

  async #newRun(skip: LinkRun["skip"]): Promise<LinkRun> {
    const { env, nodeId, saveFile, metadata, isCutOff } = this.options
    if (this.#isClosed || isCutOff()) throw new Error("this broker has no contact with the controller")
    const settings = this.#settings!
    const opening = (this.#source ??= this.#openSource(settings))
    const source = await opening.catch((error: unknown) => {
      if (this.#source === opening) this.#source = undefined
      throw error
    })
    const destination = this.#destination
    return {
      env,
      nodeId,
      saveFile,
      name: this.name,
      settings,
      source,
      destination,
      skip,
      image: () => metadata.image,
      nowMs: () => env.clock.monotonicMs(),
    }
  }

  async #openSource(settings: MirrorSettings): Promise<OpenSite> {
    const { env } = this.options
    const { security, close } = await openSourceSecurity(env, this.name, settings)
    const site = openSite(
      env,
      sourceAddresses(settings),
      security,
      mirrorNumber(settings, "request.timeout.ms"),
      callTimeoutsMs.source,
    )
    return {
      ...site,
      close() {
        site.close()
        close()
      },
    }
  }

  #closeSource(): void {
    this.#source?.then(
      (site) => site.close(),
      () => {},
    )
    this.#source = undefined
  }

  onMetadata(): void {
    const { settings } = mirrorByName(this.options.metadata.image, this.name)!
    if (settings === this.#settings) return
    if (this.#settings !== undefined && connectionOf(settings) !== connectionOf(this.#settings)) this.#closeSource()
    this.#settings = settings
    for (const task of Object.values(this.#tasks)) void task.run()
  }

  report(): MirrorTasks {
    const skipped = new Map([...this.#skipped.values()].flat().map((each) => [`${each.kind} ${each.name}`, each]))
    return { tasks: Object.values(this.#tasks).map((task) => task.report()), skipped: [...skipped.values()] }
  }

  /** Undefined: the link has moved. */
  async sync(request: RequestOf<typeof syncMirror>): Promise<Response | undefined> {
    const failure = (errorCode: number, errorMessage: string) => ({
      errorCode,
      errorMessage,
      ends: [],
      activeGroups: [],
    })
    const timeoutMs = Math.max(1, Math.min(syncMsMax, request.timeoutMs))
    let response: Response | undefined
    const done = this.#sync(request, timeoutMs)
      .catch((error: unknown) => failure(Errors.UNKNOWN_SERVER_ERROR, problemOf(error)))
      .then((result) => {
        response = result
      })
    await resultWithin(this.options.env.timers, timeoutMs, done)
    if (this.#isClosed) return undefined
    const known = this.report().tasks.find(({ problem }) => problem !== null)?.problem
    return (
      response ??
      failure(
        Errors.COORDINATOR_LOAD_IN_PROGRESS,
        `the copying from the source has not finished in time${known === undefined ? "" : `: ${known}`}`,
      )
    )
  }

  async #sync(
    { step, topics, metadataOffset, comparisons }: RequestOf<typeof syncMirror>,
    timeoutMs: number,
  ): Promise<Response> {
    const isSelected = matching(topics)
    if (!(await this.options.metadata.until(({ offset }) => offset >= metadataOffset, timeoutMs)))
      throw new Error("this broker does not have the newest metadata")
    const [asked] = comparisons
    if (step === syncSteps.compare && asked !== undefined) {
      const purpose = asked.purpose as ComparisonRequest["purpose"]
      const { differences, omitted, compared } = await this.#comparisons.resultOf(asked.id, {
        ...asked,
        purpose,
        topics,
      })
      const result = { differences: [...differences], omitted, compared: [...compared] }
      return { errorCode: Errors.NONE, ends: [], activeGroups: [], comparisons: [result] }
    }
    const required = async (task: TaskName, what: string): Promise<void> => {
      const problem = await this.#tasks[task].run()
      if (problem !== null) throw new Error(`${what}: ${problem}`)
    }
    const request = { isSelected, isFailBack: step === syncSteps.failBack }
    this.#requests.add(request)
    // A fail-back that has failed must not happen later.
    await required("topics", "the source's topics cannot be copied").finally(() => this.#requests.delete(request))
    if (step === syncSteps.failBack) await this.#tasks.acls.run()
    if (step === syncSteps.findTopics || step === syncSteps.failBack)
      return { errorCode: Errors.NONE, ends: [], activeGroups: [] }
    if (step === syncSteps.copyMetadata)
      await Promise.all([
        required("groups", "a group cannot be copied, and is not in mirror.groups.exclude"),
        this.#tasks.settings.run(),
        this.#tasks.acls.run(),
      ])
    const activeGroups = [...this.#groups.activeAtSource]
      .filter(([, read]) => [...read].some(isSelected))
      .map(([id]) => id)
    return {
      errorCode: Errors.NONE,
      ends: await this.#readEnds(isSelected),
      activeGroups: activeGroups.slice(0, skippedMax),
    }
  }

  async #readEnds(isSelected: NameFilter): Promise<Response["ends"]> {
    const run = await this.#newRun(() => {})
    const topics = activeTopics(run.image(), this.name).filter(({ name }) => isSelected(name))
    const source = await readSourceTopics(
      run,
      topics.map(({ name }) => name),
    )
    const gone = topics.find((topic) => !isAtSource(topic, source))
    if (gone !== undefined)
      throw new Error(
        `the source does not show the topic ${gone.name}. Check that the mirror's user may read it. If it was deleted there, stop it instead`,
      )
    const countOf = (topic: string) => source.topics.get(topic)!.partitions
    const partitions = topics.flatMap(({ name: topic }) =>
      Array.from({ length: countOf(topic) }, (_, partition) => ({ topic, partition })),
    )
    return readSourceEnds(run.source.admin, partitions)
  }

  close(): void {
    this.#isClosed = true
    for (const task of Object.values(this.#tasks)) task.stop()
    this.#closeSource()
    this.#destination.close()
  }
}
