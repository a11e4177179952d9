/** Answers the questions that commands write to the registry, each with a comparison of the two clusters. */
import { groupBy } from "../../../core/base/group-by.js"
import { QuietSource } from "../../../client/admin/mirror-gate.js"
import { aclKey, matching, settingsOfRecords } from "../../../client/admin/mirror-rules.js"
import type { MirrorComparison } from "../../../client/admin/mirror-types.js"
import { TimeoutError } from "../../../client/errors.js"
import { compareClusters } from "../compare/compare.js"
import { readSourceEnds } from "../compare/source-ends.js"
import type { Subject } from "../compare/subject.js"
import { activeCopies, type Link } from "./link.js"
import { destinationName, isCycle, isHeartbeats } from "./mirror-maker.js"
import { isActive, type Question } from "./registry.js"
import { areDifferentIds } from "./source-reader.js"
import { keys } from "./stored-state.js"
import { copiedAcls } from "./topic-rules.js"

/** A command that is killed leaves its question. The oldest ones beyond this number are removed. */
const questionsMax = 16

function subjectOf(link: Link, committed: () => Promise<void>): Subject {
  const { definition, settings, copies, registry } = link
  const copying = new Set(activeCopies(link).map(({ destination }) => destination.topic))
  return {
    source: link.source.admin,
    destination: link.destination.admin,
    settings: new Map(Object.entries(definition.settings)),
    wants: (name) => isActive(registry.wanted(definition.id, name)) && !isCycle(settings.naming, name),
    nameHere: (name) => destinationName(settings.naming, name),
    isCopying: (name) => copying.has(name),
    copyOf(source, here) {
      const first = copies.get(keys.progress(source.name, 0))?.progress
      if (
        first === undefined ||
        areDifferentIds(first.sourceId, source.topicId) ||
        areDifferentIds(first.destinationId, here.topicId)
      )
        return undefined
      return {
        state: copying.has(here.name) ? "copying" : "apart",
        partition(index) {
          const copy = copies.get(keys.progress(source.name, index))
          return copy && { copiedEnd: copy.progress.next, runs: copy.runs }
        },
      }
    },
    committed,
    appliedLater: settingsOfRecords,
    copiesAcl: (acl) =>
      acl.resourceName !== "*" &&
      copiedAcls([acl], new Map([[acl.resourceName, acl.resourceName]])).some((copy) => aclKey(copy) === aclKey(acl)),
  }
}

export class Comparisons {
  /** By the offset of a promotion's question. */
  #watches = new Map<number, QuietSource>()

  /** `prepare` copies what the runner would copy soon, so that only lasting differences are found. */
  constructor(
    private readonly link: Link,
    private readonly committed: () => Promise<void>,
    private readonly prepare: () => Promise<unknown>,
  ) {}

  /** `discovered`: for questions with lower numbers, the topics have been looked for. */
  async answer(discovered: number): Promise<void> {
    const { registry, definition, lifetime } = this.link
    const all = registry.entriesOf(definition.id).filter((entry) => entry.kind === "question")
    if (all.length > questionsMax) await registry.write([], all.slice(0, -questionsMax))
    const open = all.slice(-questionsMax).filter(({ answer, offset }) => answer === undefined && offset < discovered)
    this.#watches = new Map(
      open.map(({ offset, quietMs }) => [offset, this.#watches.get(offset) ?? new QuietSource(quietMs)]),
    )
    for (const question of open) {
      const answer =
        question.request.purpose === "promote"
          ? await this.#beforePromotion(question, this.#watches.get(question.offset)!)
          : { comparison: await this.#compare(question) }
      if (answer !== undefined && !lifetime.isOver && registry.current(question) !== undefined)
        await registry.write([{ ...question, answer }])
    }
  }

  async #compare({ request }: Question): Promise<MirrorComparison> {
    await this.prepare()
    return compareClusters(async () => subjectOf(this.link, this.committed), request)
  }

  /** Undefined: the copy is not complete, or the source has not been quiet long enough. */
  async #beforePromotion(question: Question, watch: QuietSource): Promise<Question["answer"]> {
    const { link } = this
    const isSelected = matching(question.request.topics)
    const look = async (): Promise<{ readonly isReady: boolean; readonly growth?: string }> => {
      // Heartbeats never end.
      const copies = activeCopies(link).filter(
        ({ source }) => isSelected(source.topic) && !isHeartbeats(link.settings.naming, source.topic),
      )
      const ends = await readSourceEnds(
        link.source.admin,
        copies.map(({ source }) => source),
      )
      const byTopic = groupBy(copies, ({ source }) => source.topic)
      const isComplete = ends.every(({ name, offsets }) =>
        offsets.every((end, at) => byTopic.get(name)![at]!.progress.next >= end),
      )
      try {
        return { isReady: watch.obstacle(ends, link.env.clock.monotonicMs()) === undefined && isComplete }
      } catch (error) {
        if (!(error instanceof TimeoutError)) throw error
        return { isReady: false, growth: error.message }
      }
    }
    const before = await look()
    const comparison = before.isReady ? await this.#compare(question) : undefined
    const { isReady, growth } = before.isReady ? await look() : before
    return growth !== undefined ? { growth } : isReady ? { comparison: comparison! } : undefined
  }
}
