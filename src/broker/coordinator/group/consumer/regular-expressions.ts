/**
 * Resolves subscriptions by regular expression to topics.
 *
 * Topics are matched in small steps, so that no expression can block the broker.
 */
import type { CompiledRegex } from "../../../../core/base/bounded-regex.js"
import { compileRegex } from "../../../../core/base/re2.js"
import type { MetadataImage } from "../../../metadata/image.js"

/** Limit for the cost of one step of a resolution: characters times the cost of the expression. This takes a few ms. */
export const portionCostMax = 20_000
/** Minimum time between two resolutions after metadata changes, as in Kafka. */
export const regexRefreshMinIntervalMs = 10_000

/** Matches expressions against the topics of one metadata image that a member may describe, in steps. */
export class RegexResolution {
  readonly topics = new Map<string, Set<string>>()
  readonly version: number
  readonly #compiled: { readonly compiled: CompiledRegex; readonly topics: Set<string> }[] = []
  readonly #names: Iterator<string>

  constructor(
    regexes: Iterable<string>,
    readonly image: MetadataImage,
    private readonly seesTopic: (name: string) => boolean = () => true,
  ) {
    this.version = image.offset
    this.#names = image.topics.keys()
    for (const regex of regexes) {
      const compiled = compileRegex(regex)
      const topics = new Set<string>()
      this.topics.set(regex, topics)
      // An earlier version may have accepted an expression that this version refuses. It matches no topics.
      if (typeof compiled !== "string") this.#compiled.push({ compiled, topics })
    }
  }

  /** Matches the next topics. Returns true after the last one. */
  advance(): boolean {
    for (let cost = 0; cost < portionCostMax;) {
      const next = this.#names.next()
      if (next.done === true) return true
      const name = next.value
      for (const each of this.#compiled) {
        cost += name.length * each.compiled.cost
        if (each.compiled.matches(name) && this.seesTopic(name)) each.topics.add(name)
      }
    }
    return false
  }
}
