/** Counts the letters that a redrive leaves out, and says which and why. */
import { plural } from "../../../core/base/format.js"
import type { DeadLetter } from "./letters.js"

const explanations = {
  replaced: "the queue is unique and other jobs have their keys",
  cancelled: "their jobs are cancelled",
  outdated: "their keys have changed in the compacted topic",
} as const

export type LeftOutReason = keyof typeof explanations

export const isLeftOutReason = (text: string): text is LeftOutReason => Object.hasOwn(explanations, text)

const namedIdsMax = 100

/** The command line puts its flag in the place of this text. */
export const includeOutdatedText = "includeOutdated: true"

export class LeftOut {
  /** Only the reasons that have letters. */
  readonly counts: { [Reason in LeftOutReason]?: number } = {}
  readonly #ids = new Map<LeftOutReason, string[]>()

  add({ id }: DeadLetter, reason: LeftOutReason): void {
    this.counts[reason] = (this.counts[reason] ?? 0) + 1
    const ids = this.#ids.get(reason) ?? []
    if (ids.length < namedIdsMax) this.#ids.set(reason, [...ids, id])
  }

  /** One for each reason. */
  lines(isPreview: boolean): string[] {
    return Array.from(this.#ids, ([reason, ids]) => {
      const count = this.counts[reason]!
      const what = `the redrive ${isPreview ? "would close" : "has closed"} ${plural(count, "dead letter")} without sending`
      const named = `${ids.join(", ")}${count > ids.length ? ` and ${count - ids.length} more` : ""}`
      const advice = isPreview
        ? `${includeOutdatedText} sends them too`
        : `Their records stay in the dead-letter topic. ${includeOutdatedText} sends such letters while they are open`
      return `${what}, because ${explanations[reason]}: ${named}. ${advice}`
    })
  }
}
