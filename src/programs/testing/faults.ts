/**
 * Rules for faults between clients and brokers: which requests are lost, delayed or refused.
 *
 * Selects the rule for each request. Rules are checked in the order in which they were set, and at most one applies to
 * a request. `fault-connection.ts` carries out the action.
 */
import { ConfigError } from "../../client/errors.js"
import { Errors, type ErrorName } from "../../core/protocol/errors.js"
import { apis, ottlaApis } from "../../core/protocol/messages/index.js"
import { refuseUnknownOptions } from "../../client/options/unknown-options.js"

export interface FaultMatch {
  /** Kafka's names of APIs: "Produce", "Fetch", "OffsetCommit". Default: all but the checks of idle connections. */
  readonly api?: string | readonly string[]
  /** Only the nth matching request, counted from 1. */
  readonly nth?: number
  /** Number of requests to affect, beginning with the `nth`. Default: one with `nth`, otherwise all. */
  readonly times?: number
  /** Probability with which a matching request is affected, drawn from the seed. */
  readonly chance?: number
  /** Only requests to this broker. */
  readonly broker?: number
  readonly clientId?: string
  /** Returns whether the decoded request matches. */
  readonly where?: (request: Readonly<Record<string, unknown>>) => boolean
}

/**
 * "request": before the broker sees the request (default). "answer": after the broker has carried out the request,
 * instead of the response.
 */
export type FaultMoment = true | "request" | "answer"

export type FaultAction =
  /** The request or response is lost, and the connection stays silent: the client notices this by its time-out. */
  | { readonly drop: FaultMoment }
  | { readonly close: FaultMoment }
  /** The request and those after it on the connection are delayed. */
  | { readonly delayMs: number }
  /** The request is not carried out and returns this error (Kafka's name). */
  | { readonly error: ErrorName }

export interface Fault {
  /** Number of requests that the fault has affected. */
  readonly count: number
  /** Ends this fault. */
  off(): void
}

export interface SeenRequest {
  readonly broker: number
  readonly api: string
  readonly clientId: string | null
  /** ApiVersions on a connection that is in use, with which a client checks it after a pause. */
  readonly isCheck?: boolean
  /** Returns the decoded request. Decodes it only once. */
  readonly body: () => Readonly<Record<string, unknown>>
}

/** A test that sets more rules probably calls `on` in a loop without `off`. */
export const rulesMax = 10_000

class Rule implements Fault {
  count = 0
  #matched = 0
  readonly #names: ReadonlySet<string> | undefined
  readonly #first: number
  readonly #last: number

  constructor(
    readonly match: FaultMatch,
    readonly action: FaultAction,
    private readonly draw: (chance: number) => boolean,
    readonly off: () => void,
  ) {
    const { api, nth, times } = match
    this.#names = api === undefined ? undefined : new Set(typeof api === "string" ? [api] : api)
    this.#first = nth ?? 1
    this.#last = this.#first + (times ?? (nth === undefined ? Number.POSITIVE_INFINITY : 1)) - 1
  }

  meets(request: SeenRequest): boolean {
    const { broker, clientId, where, chance } = this.match
    if (this.#names === undefined ? request.isCheck : !this.#names.has(request.api)) return false
    if (broker !== undefined && broker !== request.broker) return false
    if (clientId !== undefined && clientId !== request.clientId) return false
    if (where !== undefined && !where(request.body())) return false
    if (chance !== undefined && !this.draw(chance)) return false
    this.#matched += 1
    if (this.#matched < this.#first || this.#matched > this.#last) return false
    this.count += 1
    return true
  }
}

export class Faults {
  readonly #rules = new Set<Rule>()

  constructor(
    private readonly draw: (chance: number) => boolean,
    private readonly onCleared: () => void,
  ) {}

  /**
   * Applies `action` to all matching requests from now on. Requests of the broker object itself (`produce`, `records`,
   * `until`) are not affected.
   * Errors: ConfigError for an unknown API or error.
   */
  on(match: FaultMatch, action: FaultAction): Fault {
    refuseUnknownOptions("faults.on", match, {
      api: true,
      nth: true,
      times: true,
      chance: true,
      broker: true,
      clientId: true,
      where: true,
    })
    const problem = problemOf(match) ?? problemOfAction(action)
    if (problem !== undefined) throw new ConfigError(problem)
    if (this.#rules.size >= rulesMax)
      throw new ConfigError(`faults.on: ${rulesMax} faults are already set; end them with off()`)
    const rule: Rule = new Rule(match, action, this.draw, () => void this.#rules.delete(rule))
    this.#rules.add(rule)
    return rule
  }

  /**
   * Ends all faults: removes the rules, and the disks work and have free space. Delayed requests arrive now; lost ones
   * stay lost.
   */
  clear(): void {
    this.#rules.clear()
    this.onCleared()
  }

  get isEmpty(): boolean {
    return this.#rules.size === 0
  }

  /** Returns the action for a request, or undefined if no rule applies. */
  meet(request: SeenRequest): FaultAction | undefined {
    for (const rule of this.#rules) if (rule.meets(request)) return rule.action
    return undefined
  }
}

function problemOf({ api, nth, times, chance }: FaultMatch): string | undefined {
  for (const name of api === undefined ? [] : [api].flat())
    if (![...apis, ...ottlaApis].some((each) => each.name === name))
      return `faults.on: api: unknown API ${name}; ${nearest(name)}`
  for (const [name, value] of Object.entries({ nth, times }))
    if (value !== undefined && !(Number.isInteger(value) && value >= 1))
      return `faults.on: ${name}: ${value} is not a whole number from 1`
  if (chance !== undefined && !(chance >= 0 && chance <= 1))
    return `faults.on: chance: ${chance} is not between 0 and 1`
  return undefined
}

function nearest(name: string): string {
  const same = apis.find((each) => each.name.toLowerCase() === name.toLowerCase())
  return same === undefined ? "names are Kafka's, such as Produce, Fetch, OffsetCommit" : `write ${same.name}`
}

function problemOfAction(action: FaultAction): string | undefined {
  const given = Object.keys(action)
  if (given.length !== 1 || !["drop", "close", "delayMs", "error"].includes(given[0]!))
    return `faults.on: write exactly one of drop, close, delayMs, error; not ${given.join(", ") || "nothing"}`
  if ("error" in action && !Object.hasOwn(Errors, action.error))
    return `faults.on: error: ${action.error} is not an error of Kafka`
  if ("delayMs" in action && !(action.delayMs >= 0)) return `faults.on: delayMs: ${action.delayMs} is not a duration`
  const moment = "drop" in action ? action.drop : "close" in action ? action.close : true
  if (moment !== true && moment !== "request" && moment !== "answer")
    return `faults.on: ${given[0]}: ${String(moment)} is not supported; write true, "request" or "answer"`
  return undefined
}
