/**
 * The HTTP API for topics, records, groups and schemas. It is an ordinary client of the cluster.
 *
 * Creates what its routes share, and closes it. It has no sockets: `fetch` answers one request. It runs beside a
 * broker, or alone for any cluster.
 */
import type { Buffer } from "node:buffer"
import { type HttpAllowed, nothingAllowed } from "../../core/config/http-allowed.js"
import { ConsoleMount } from "../console/mount.js"
import type { ConsoleSettings } from "../console/options.js"
import { Password } from "../console/password.js"
import { KeyLog } from "./keys/key-log.js"
import type { Env } from "../../core/env/env.js"
import { nodeRecordBytesMax } from "../../core/protocol/record-outline.js"
import { resultWithin } from "../../core/env/waiting.js"
import { clientErrors } from "../../client/http-problems.js"
import { HttpApi } from "../../core/http/api.js"
import type { MountedAnswer } from "../../core/http/mount.js"
import { bodyBytesInAllMax, Occupancy } from "../../core/http/occupancy.js"
import { StreamMemory } from "../../core/http/stream-memory.js"
import { bodyBytesMaxDefault } from "../../core/http/request-body.js"
import type { Route } from "../../core/http/route.js"
import type { SimpleRequest } from "../../core/http/simple-requests.js"
import type { Series } from "../../core/observe/exposition.js"
import { type Check, withoutDetails } from "../../core/observe/health.js"
import { ServiceMount } from "../query/service/mount.js"
import type { ServiceOptions } from "../query/service/options.js"
import { LazyStore } from "../registry/mount.js"
import { type GatewayAccess, ownAccess } from "./callers/access.js"
import { Caller, type CallerOptions } from "./callers/caller.js"
import { Callers } from "./callers/callers.js"
import { PasswordGate } from "./callers/password-gate.js"
import { consoleOptions } from "./console-options.js"
import type { AnswerForwarded } from "../../core/protocol/messages/forward-http.js"
import { GroupForwarding } from "./groups/group-forwarding.js"
import { GroupNodes } from "./groups/group-nodes.js"
import { GroupSessions } from "./groups/group-sessions.js"
import { Decisions } from "./queues/queue-job.js"
import { type QueueLimits, QueueRoom } from "./queues/queue-room.js"
import type { SharedServices } from "./services.js"
import { type GatewayUsage, usageSeries } from "./usage.js"

export interface GatewayOptions {
  readonly bootstrap: string | readonly string[]
  readonly version: string
  /** Only this machine can reach the listener. */
  readonly isOnLoopback: boolean
  /** Further host names, and origins of pages. Default: none. */
  readonly allowed?: HttpAllowed
  readonly bodyBytesMax?: number
  /** Event streams may hold as much again. */
  readonly bodyBytesInAllMax?: number | undefined
  /** Largest number of open event streams. */
  readonly streamsMax?: number
  readonly queueLimits?: QueueLimits
  /** Metrics and readiness checks of the broker beside the gateway. */
  readonly probes?: ProbeSource
  /** Undefined: the cluster has no security. */
  readonly access?: GatewayAccess | undefined
  /** The topic of the schema registry. Default: `_schemas`. */
  readonly schemasTopic?: string | undefined
  /** Serves only the schema registry and the probes. */
  readonly isRegistry?: boolean | undefined
  /** Undefined: there is no console. */
  readonly console?: ConsoleSettings | undefined
  /** The password of the console, which guards all paths except the probes. `isReadOnly`: it allows no changes. */
  readonly password?: { readonly text: string; readonly isReadOnly: boolean } | undefined
  /** Undefined: there is no query service. */
  readonly queries?: ServiceOptions | undefined
  /** The query service starts before its first use. */
  readonly resumesQueries?: boolean
  /** The brokers of the node that this gateway is a part of. They pass requests to `answerForwarded`. */
  readonly brokerIds?: readonly number[]
}

export interface ProbeSource {
  samples?(): readonly Series[] | Promise<readonly Series[]>
  readiness?(): readonly Check[] | Promise<readonly Check[]>
  /** The numbers of a gateway in another thread that serves the same listeners. */
  otherUsage?(): Promise<GatewayUsage | undefined>
}

/** Time limit for requests in progress when the gateway stops. */
const stopWaitMsMax = 5_000

export class Gateway {
  readonly #api: HttpApi
  readonly #shared: SharedServices
  /** It has no credentials. With security it serves only the routes that are open to everybody. */
  readonly #common: Caller
  readonly #callers: Callers | undefined
  readonly #console: ConsoleMount | undefined
  readonly #nodes: GroupNodes | undefined
  #isClosed = false
  private readonly env: Env

  constructor(
    given: Env,
    private readonly options: GatewayOptions,
  ) {
    const env = (this.env = { ...given, recordBytesMax: nodeRecordBytesMax })
    const { bootstrap, version, isOnLoopback, access, bodyBytesMax = bodyBytesMaxDefault } = options
    const occupancy = new Occupancy(options.streamsMax, options.bodyBytesInAllMax)
    const own = ownAccess(access, [bootstrap].flat())
    const topic = options.schemasTopic
    const isConsole = options.console?.isAlone === true
    const groups = new GroupSessions(env, options.brokerIds)
    this.#nodes = options.brokerIds && new GroupNodes(env, own, options.brokerIds)
    this.#shared = {
      env,
      occupancy,
      streamMemory: new StreamMemory(env, options.bodyBytesInAllMax ?? bodyBytesInAllMax),
      gatewayKeys: { log: new KeyLog(), topicUsedUntilMs: Number.POSITIVE_INFINITY },
      idleProducerIds: [],
      groups,
      groupForwarding: new GroupForwarding(env, groups, this.#nodes),
      sqlRuns: { count: 0 },
      queueRoom: new QueueRoom(options.queueLimits),
      decisions: new Decisions(),
      probes: {
        samples: () => this.#samples(),
        readiness: () => this.#readiness(),
      },
      bodyBytesMax,
      hasOnlyProbes: isConsole || options.isRegistry === true,
      queryService: options.queries && new ServiceMount(env, own, options.queries),
      schemas: {
        store: own && new LazyStore(env, { ...own, topic }),
        topic,
        version,
        isAlone: options.isRegistry === true,
      },
    }
    const open = (caller: CallerOptions): Caller => new Caller(this.#shared, caller)
    this.#common = open({ bootstrap })
    this.#callers = access && new Callers(env, access, open)
    const callers = this.#callers ?? this.#common
    const password = options.password && new Password(env, options.password.text, this.#callers?.audit)
    const [isReadOnly, hasUsers] = [options.password?.isReadOnly === true, Boolean(access?.methods.length)]
    this.#console =
      options.console && new ConsoleMount(env, consoleOptions(options.console, options, callers, password))
    this.#api = new HttpApi(env, this.#common.routes, {
      version,
      errors: clientErrors,
      isOnLoopback,
      allowed: options.allowed ?? nothingAllowed,
      bodyBytesMax,
      occupancy,
      mount: isConsole ? undefined : this.#common.services.registry,
      openMount: this.#console,
      gate: password === undefined ? this.#callers : new PasswordGate({ password, isReadOnly, callers, hasUsers }),
    })
    if (options.resumesQueries) this.resumeQueries()
  }

  resumeQueries(): void {
    this.#shared.queryService?.start()
  }

  get routes(): readonly Route[] {
    return this.#api.routes
  }

  /** See `HttpApi.fetch`. */
  fetch(request: Request, socket?: SimpleRequest["socket"], sentUrl?: string): Promise<Response> {
    return this.#api.fetch(request, socket, sentUrl)
  }

  /** See `HttpApi.answerPlain`. */
  answerPlain(request: SimpleRequest, readBody: () => Promise<Buffer>): Promise<MountedAnswer> | undefined {
    return this.#api.answerPlain(request, readBody)
  }

  readonly answerForwarded: AnswerForwarded = (request) => this.#shared.groupForwarding.answer(this.#api, request)

  async #readiness(): Promise<Check[]> {
    const ofNode = (await this.options.probes?.readiness?.()) ?? []
    const brokers = this.#callers?.logins.reach().then(() => 1) ?? this.#common.services.lookup.brokers()
    const checks = [...ofNode, await reachable(this.env, brokers)]
    return (this.#callers ?? this.options.password) === undefined ? checks : withoutDetails(checks)
  }

  async #samples(): Promise<readonly Series[]> {
    const { probes } = this.options
    const [ofNode = [], other] = await Promise.all([probes?.samples?.(), probes?.otherUsage?.()])
    return [...ofNode, ...usageSeries(this.usage(), other)]
  }

  usage(): GatewayUsage {
    const { occupancy, groups, queueRoom, streamMemory } = this.#shared
    return {
      routes: this.#api.usage(),
      streamMemory: { bytes: streamMemory.bytes, bytesMax: streamMemory.bytesMax, endedCount: streamMemory.endedCount },
      gauges: new Map([
        ["ottla_http_requests_in_flight", occupancy.requests],
        ["ottla_http_body_bytes", occupancy.bodyBytes],
        ["ottla_http_streams", occupancy.streams],
        ["ottla_http_group_consumers", groups.count],
        ["ottla_http_queue_members", queueRoom.members],
        ["ottla_http_queue_records", queueRoom.records],
        ["ottla_http_callers", this.#callers?.all.length ?? 0],
      ]),
    }
  }

  /** The consumers leave their groups and accepted records are stored. Then the connections close. */
  async close(): Promise<void> {
    if (this.#isClosed) return
    this.#isClosed = true
    this.#api.stop()
    this.#callers?.stop()
    const callers = [this.#common, ...(this.#callers?.all ?? [])]
    for (const { sql } of callers) sql.stop()
    this.#shared.groupForwarding.stop()
    const groupsClosed = this.#shared.groups.close(this.#nodes?.hasOthers === true)
    await Promise.all([groupsClosed, ...callers.map(({ services }) => services.queues.close())])
    await this.#shared.occupancy.empty(this.env.timers, stopWaitMsMax)
    this.#nodes?.close()
    await Promise.all(
      [...callers, this.#shared.queryService, this.#shared.schemas.store, this.#console, this.#callers?.audit].map(
        (each) => each?.close(),
      ),
    )
  }
}

/** Time limit for the response of a broker to the readiness check. */
const reachableMsMax = 2_000

async function reachable(env: Env, brokers: Promise<number>): Promise<Check> {
  const name = "broker reachable"
  const asked = brokers.then(
    (count) => ({ name, isOk: count > 0, detail: `${count} brokers` }),
    (error: unknown) => ({ name, isOk: false, detail: error instanceof Error ? error.message : String(error) }),
  )
  const found = await resultWithin(env.timers, reachableMsMax, asked)
  return found ?? { name, isOk: false, detail: `no broker has responded within ${reachableMsMax} ms` }
}
