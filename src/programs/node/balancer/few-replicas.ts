/** Reports too few replicas and too low a minimum, if nobody has chosen them. */
import { automaticReplicas } from "../../../broker/controller/rules/topic-assignment.js"
import { configOverrides, type MetadataImage, resourceTypes } from "../../../broker/metadata/image.js"
import { isMinimumGiven, minInsyncReplicas } from "../../../broker/metadata/remembered-settings.js"
import { replicaChoices } from "../../../broker/metadata/replica-choice.js"
import { settledReplicas, usualReplicas } from "../../../core/base/min-isr.js"
import type { Condition } from "../../../core/observe/conditions.js"

const topicsNamedMax = 10

export interface ReplicaWishes {
  /** `default.replication.factor`, if it is set. */
  readonly factor: number | undefined
  /** The file of this node has `min.insync.replicas`. */
  readonly hasMinimum: boolean
  readonly addsReplicas: boolean
}

export function fewReplicas(
  image: MetadataImage,
  { factor = usualReplicas, hasMinimum, addsReplicas }: ReplicaWishes,
): Condition[] {
  const count = Math.min(factor, automaticReplicas(image))
  const namesWith = (choice: number): string[] =>
    [...image.topics.values()]
      .filter(({ partitions }) =>
        partitions.some((each) => each.replicaChoice === choice && settledReplicas(each) < count),
      )
      .map(({ name }) => name)
  const [unknown, growing] = [namesWith(replicaChoices.unknown), namesWith(replicaChoices.grows)]
  const names = [...new Set([...unknown, ...growing])].sort()
  const raise = `ottla cluster reassign --all --replication-factor ${count}`
  const condition = (text: string, keep: string): Condition[] => [
    { kind: "few-replicas", level: "near", text, remedy: `run \`${raise}\`. To keep this state, ${keep}` },
  ]
  if (names.length > 0) {
    const more = names.length > topicsNamedMax ? ` and ${names.length - topicsNamedMax} more` : ""
    const text = `a lost disk can lose records of topics with fewer than ${count} replicas: ${names.slice(0, topicsNamedMax).join(", ")}${more}`
    if (unknown.length > 0 || !addsReplicas) return condition(text, "set default.replication.factor=1")
    return [{ kind: "few-replicas", level: "near", text, remedy: "wait until the balancer has added them" }]
  }
  const ofCluster = configOverrides(image, resourceTypes.broker, "")
  const isInherited = !hasMinimum && !ofCluster.has(isMinimumGiven) && (ofCluster.get(minInsyncReplicas) ?? "1") === "1"
  if (count < usualReplicas || !isInherited) return []
  const text = `${minInsyncReplicas} is 1, so a record can be acknowledged while only one disk has it`
  return condition(text, `run \`ottla config set broker ${minInsyncReplicas}=1\``)
}
