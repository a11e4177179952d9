/** Reports a limited resource: its metrics, its condition, and log lines that name the client. Its owner decides. */
import { sizeUnits } from "../base/units.js"
import type { Env } from "../env/env.js"
import type { Condition, ConditionKind } from "./conditions.js"
import type { Samples } from "./exposition.js"
import { RareWarning } from "./rare-warning.js"

export interface BudgetClient {
  readonly address: string
  readonly clientId?: string | null | undefined
  readonly principal?: string
}

export interface BudgetOptions {
  /** The label of its metrics. */
  readonly name: string
  readonly kind: ConditionKind
  /** Follows the figures: "3 of 4 connections", "3 of 4 MiB of the heap". */
  readonly what: string
  readonly isBytes?: boolean
  readonly remedy: string
  /** Infinity: full use is normal. */
  readonly nearShare?: number
  /** For a resource that ends without a refusal. */
  readonly reachedShare?: number
  used(): number
  /** Infinity: there is none. */
  limit(): number
  /** The client that uses the most. */
  largestUser?(): BudgetClient | undefined
}

export const nearShareDefault = 0.8
/** A level ends this far below its start, so that it does not alternate. */
const marginShare = 0.05
/** A budget counts as reached for this time after a refusal. */
export const reachedForMs = 30_000

export const mebibytes = (bytes: number): number => Math.round(bytes / sizeUnits.mib!)

const clientText = ({ address, clientId, principal }: BudgetClient): string =>
  [address, clientId && `client id ${JSON.stringify(clientId)}`, principal].filter(Boolean).join(", ")

export class Budget {
  readonly #warning: RareWarning
  #refusals = 0
  #refused: { readonly atMs: number; readonly client: BudgetClient } | undefined
  #levelOfUse: Condition["level"] | undefined
  #loggedLevel: Condition["level"] | undefined

  constructor(
    private readonly env: Pick<Env, "clock" | "log">,
    private readonly options: BudgetOptions,
  ) {
    this.#warning = new RareWarning(env, "a client was refused because a budget is used up")
  }

  refuse(client: BudgetClient): void {
    const { name, remedy } = this.options
    this.#refusals++
    this.#refused = { atMs: this.env.clock.monotonicMs(), client }
    this.#warning.log({ budget: name, use: this.#useText(this.options.used()), ...client, remedy })
  }

  condition(): Condition | undefined {
    const { kind, remedy, largestUser } = this.options
    const used = this.options.used()
    const use = `${this.#useText(used)} are in use`
    this.#levelOfUse = this.#levelAt(used / this.options.limit())
    const refused =
      this.#refused && this.env.clock.monotonicMs() - this.#refused.atMs < reachedForMs ? this.#refused : undefined
    const level = refused === undefined ? this.#levelOfUse : "reached"
    if (level === undefined) return undefined
    const user = largestUser?.()
    const parts = [
      use,
      user && `largest user: ${clientText(user)}`,
      refused && `refused: ${clientText(refused.client)}`,
    ]
    return { kind, level, text: parts.filter(Boolean).join("; "), remedy }
  }

  /** Logs the condition if its level is new. */
  logChange(): void {
    const condition = this.condition()
    if (condition !== undefined && condition.level !== this.#loggedLevel)
      this.env.log.log("warn", condition.text, { budget: this.options.name, remedy: condition.remedy })
    this.#loggedLevel = condition?.level
  }

  collect(samples: Samples): void {
    const labels = { budget: this.options.name }
    const limit = this.options.limit()
    samples.add("ottla_budget_used", this.options.used(), labels)
    if (Number.isFinite(limit)) samples.add("ottla_budget_limit", limit, labels)
    samples.add("ottla_budget_refused_total", this.#refusals, labels)
  }

  #levelAt(share: number): Condition["level"] | undefined {
    const { nearShare = nearShareDefault, reachedShare } = this.options
    if (reachedShare !== undefined && share >= reachedShare - (this.#levelOfUse === "reached" ? marginShare : 0))
      return "reached"
    return share >= nearShare - (this.#levelOfUse === undefined ? 0 : marginShare) ? "near" : undefined
  }

  #useText(used: number): string {
    const { what, isBytes } = this.options
    const limit = this.options.limit()
    return isBytes ? `${mebibytes(used)} of ${mebibytes(limit)} MiB ${what}` : `${used} of ${limit} ${what}`
  }
}
