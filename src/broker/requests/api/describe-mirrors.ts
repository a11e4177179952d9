/** Handles DescribeMirrors: returns the mirrors in the metadata, and the progress of the partitions led here. */
import { isMirrorSecret } from "../../../core/config/mirror-configs.js"
import type { TopicImage } from "../../metadata/image.js"
import {
  activeMirrorOf,
  failBackNotePrefix,
  mirroredTopics,
  mirrorStates,
  partitionMirror,
  topicMirror,
} from "../../metadata/mirrors.js"
import { Errors } from "../../../core/protocol/errors.js"
import { describeMirrors } from "../../../core/protocol/messages/describe-mirrors.js"
import { handler, type Services } from "../services.js"

export const describeMirrorsHandler = handler(describeMirrors, (services, request) => {
  const image = services.image()
  const named = request.mirrors && new Set(request.mirrors)
  const isWanted = (mirror: string | undefined) => mirror !== undefined && (named?.has(mirror) ?? true)
  const mirrors = [...image.mirrors.definitions.values()]
    .filter(({ name }) => isWanted(name))
    .map(({ name, settings, values }) => {
      const { tasks = [], skipped = [] } = services.mirrorTasks(name) ?? {}
      return {
        name,
        settings: [...settings].map(([key, value]) => ({ name: key, value: isMirrorSecret(key) ? null : value })),
        tasks: tasks.map((task) => ({ ...task, sinceSuccessMs: Math.round(task.sinceSuccessMs ?? -1) })),
        skipped: [...skipped],
        failBackNotes: [...values].flatMap(([key, note]) => (key.startsWith(failBackNotePrefix) ? [note] : [])).sort(),
      }
    })
  const candidates =
    request.topics === null
      ? [...mirroredTopics(image)].map(([topic]) => topic)
      : [...new Set(request.topics)].flatMap((name) => image.topics.get(name) ?? [])
  const topics = candidates
    .filter(({ topicId }) => isWanted(topicMirror(image, topicId)?.mirror))
    .map((topic) => describeTopic(services, topic))
  return { errorCode: Errors.NONE, clusterId: services.clusterId, metadataOffset: image.offset, mirrors, topics }
})

function describeTopic(services: Services, { name, topicId }: TopicImage) {
  const image = services.image()
  const { mirror, chain, atSource, isReadOnly, partitions: length } = topicMirror(image, topicId)!
  const partitions = Array.from({ length }, (_, partitionIndex) => {
    const { state, lastMirrored, failure, remark } = partitionMirror(image, topicId, partitionIndex)!
    const progress = services.mirrorProgress(name, partitionIndex)
    const problems = [failure, progress?.problem, remark].filter((text) => typeof text === "string")
    return {
      ...progress,
      partitionIndex,
      state: mirrorStates.indexOf(state),
      lastMirroredClusterId: lastMirrored?.clusterId ?? null,
      lastMirroredEpoch: lastMirrored?.epoch ?? -1,
      lastMirroredOffset: lastMirrored?.offset ?? -1,
      problem: problems.length === 0 ? null : problems.join(" "),
      isLeader: services.replicas.partition(name, partitionIndex)?.isLeader === true,
    }
  })
  const isActive = activeMirrorOf(image, topicId) !== undefined
  return { name, topicId, mirror, chain: isActive ? [...chain] : [], atSource, isReadOnly, partitions }
}
