/** Runs the comparisons of an exact mirror, one at a time. One can outlast several requests for its result. */
import type { ComparisonRequest } from "../../../client/admin/mirror-gate.js"
import { patternsOf, topicFilter } from "../../../client/admin/mirror-rules.js"
import type { MirrorComparison } from "../../../client/admin/mirror-types.js"
import { mirrorText } from "../../../core/config/mirror-configs.js"
import { activeMirrorOf, partitionMirror, topicMirror } from "../../../broker/metadata/mirrors.js"
import { compareClusters } from "../compare/compare.js"
import { mirrorFactsOf } from "../compare/source-ends.js"
import type { PartitionCopy, Subject } from "../compare/subject.js"
import { zeroUuid } from "../../../core/base/ids.js"
import type { Uncorrected } from "./fail-back-groups.js"
import type { LinkRun } from "./link-run.js"

/** Those that wait, run, or keep their result for a repeated request. */
const comparisonsMax = 8

interface Prepared extends LinkRun {
  readonly uncorrected: readonly Uncorrected[]
}

async function subjectOf(run: Prepared): Promise<Subject> {
  const { settings } = run
  const [source, destination] = [run.source.admin, run.destination.admin]
  const sourceId = (await source.describeCluster()).clusterId ?? ""
  const ownId = (await destination.describeCluster()).clusterId
  const facts = new Map((await mirrorFactsOf(source)).map((topic) => [topic.name, topic]))
  const list = (name: string): string[] => patternsOf(mirrorText(settings, `mirror.topics.${name}`))
  const mirrorOf = (name: string): string | undefined =>
    activeMirrorOf(run.image(), run.image().topics.get(name)?.topicId ?? zeroUuid)
  /** Up to where one cluster has mirrored the other. If both have, the later stop counts. */
  const stopOf = (name: string, topicId: string, index: number): PartitionCopy | undefined => {
    if (facts.get(name)?.chain[0] === ownId) return { copiedEnd: Infinity }
    const theirs = facts.get(name)?.partitions[index]
    const own = partitionMirror(run.image(), topicId, index)?.lastMirrored
    const copiedEnd = Math.max(
      theirs?.lastMirroredClusterId === ownId ? theirs.lastMirroredOffset : -1,
      own?.clusterId === sourceId ? own.offset : -1,
    )
    return copiedEnd < 0 ? undefined : { copiedEnd }
  }
  const obsolete = new Set(
    run.uncorrected.filter((each) => each.skipsRecords).map(({ topic, groupId }) => `${topic} ${groupId}`),
  )
  return {
    source,
    destination,
    settings,
    wants: topicFilter(list("include"), list("exclude")),
    nameHere: (name) => name,
    isCopying: (name) => mirrorOf(name) === run.name,
    copyOf(original, { name, topicId }) {
      const entry = topicMirror(run.image(), topicId)
      const lacksIds = original.topicId === zeroUuid || entry?.sourceTopicId === zeroUuid
      if (original.topicId !== topicId && !(lacksIds && entry?.chain[0] === sourceId)) return undefined
      return mirrorOf(name) === run.name
        ? { state: "copying", partition: () => ({ copiedEnd: Infinity }) }
        : { state: "apart", partition: (index) => stopOf(name, topicId, index) }
    },
    appliedLater: [],
    copiesAcl: () => true,
    isObsolete: (groupId, topic) => obsolete.has(`${topic} ${groupId}`),
  }
}

export class Comparisons {
  readonly #results = new Map<string, Promise<MirrorComparison>>()
  #last: Promise<unknown> = Promise.resolve()
  #unfinished = 0

  /** `prepare` copies what the link would copy soon, so that only lasting differences are found. */
  constructor(private readonly prepare: () => Promise<Prepared>) {}

  resultOf(id: string, request: ComparisonRequest): Promise<MirrorComparison> {
    const known = this.#results.get(id)
    if (known !== undefined) return known
    if (this.#unfinished >= comparisonsMax)
      throw new Error(`${comparisonsMax} comparisons are waiting. Try again later`)
    if (this.#results.size >= comparisonsMax) this.#results.delete([...this.#results.keys()][0]!)
    this.#unfinished++
    const result = this.#last.then(() => compareClusters(() => this.prepare().then(subjectOf), request))
    this.#last = Promise.allSettled([result]).then(() => this.#unfinished--)
    this.#results.set(id, result)
    return result
  }
}
