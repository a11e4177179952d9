/**
 * Handles DeleteTopics on a controller: finds the requested topics, refuses invalid ones and deletes the others.
 * Brokers forward the request to it.
 *
 * Behaviour: nothing is deleted if `delete.topic.enable` is false. Repeated names and ids fail, as do entries with
 *            both. Brokers remove the files after `file.delete.delay.ms`. Versions: v6+ accepts ids (KIP-516), v5+ has
 *            error messages.
 */
import { type Uuid, zeroUuid } from "../../../core/base/ids.js"
import { topicById } from "../../metadata/image.js"
import { Errors, type ErrorCode } from "../../../core/protocol/errors.js"
import { deleteTopics } from "../../../core/protocol/messages/delete-topics.js"
import { accessOf } from "../access/access.js"
import { refusals } from "../access/refusals.js"
import { controllerHandler } from "../services.js"

interface Wanted {
  readonly name: string | null
  readonly topicId: Uuid
  readonly error?: ErrorCode
  readonly message?: string
}

/** Entries are the same only if both fields are. An id has a fixed length. */
const keyOf = ({ name, topicId }: Wanted): string => (name === null ? topicId : `${topicId} ${name}`)

export const deleteTopicsHandler = controllerHandler(deleteTopics, async (services, request, context) => {
  const { version } = context
  const access = accessOf(services, context)
  const named: { name: string | null; topicId: Uuid }[] =
    version >= 6 ? request.topics : request.topicNames.map((name) => ({ name, topicId: zeroUuid }))
  const enabled = services.limits.deleteTopicEnable
  // The committed image of a controller that has just taken over can lack topics, after a restart even all of them.
  const image = services.controller.head
  const counts = new Map<string, number>()
  for (const key of named.map(keyOf)) counts.set(key, (counts.get(key) ?? 0) + 1)
  const givenIds = new Set(named.flatMap(({ name, topicId }) => (name === null ? [topicId] : [])))
  const deletesAll = access.allowsCluster("delete")
  const allows = (operation: "describe" | "delete", name: string) =>
    deletesAll || access.allows(operation, "topic", name)
  const may = (operation: "describe" | "delete", name: string) => deletesAll || access.may(operation, "topic", name)
  const idsOfNames = new Set(
    named.flatMap(({ name, topicId }) =>
      name === null || topicId !== zeroUuid || !allows("describe", name) || !allows("delete", name)
        ? []
        : (image.topics.get(name)?.topicId ?? []),
    ),
  )
  // A repeated topic has one result. If it is given by name and by id, this is the one with the name.
  const wanted = [...new Map(named.map((each) => [keyOf(each), each])).values()]
    .filter(({ name, topicId }) => !enabled || name !== null || !idsOfNames.has(topicId))
    .map(({ name, topicId }): Wanted => {
      if (!enabled) {
        return version < 3
          ? { name, topicId, error: Errors.INVALID_REQUEST, message: "Topic deletion is disabled." }
          : { name, topicId, error: Errors.TOPIC_DELETION_DISABLED, message: "Topic deletion is disabled." }
      }
      if (name !== null && topicId !== zeroUuid) {
        return {
          name,
          topicId,
          error: Errors.INVALID_REQUEST,
          message: "You may not specify both topic name and topic id.",
        }
      }
      if (name === null && topicId === zeroUuid) {
        return { name, topicId, error: Errors.INVALID_REQUEST, message: "Neither topic name nor id were specified." }
      }
      if (counts.get(keyOf({ name, topicId }))! > 1) {
        const message = `Duplicate topic ${name === null ? "id" : "name"}.`
        return { name, topicId, error: Errors.INVALID_REQUEST, message }
      }
      const topic = name === null ? topicById(image, topicId) : image.topics.get(name)
      const refused = { name, topicId, error: refusals.topic.errorCode, message: refusals.topic.errorMessage }
      if (name !== null && !may("describe", name)) return refused
      if (topic !== undefined && !may("delete", topic.name))
        return allows("describe", topic.name) ? { ...refused, name: topic.name } : refused
      if (name !== null && topic !== undefined && givenIds.has(topic.topicId)) {
        const message = "The provided topic name maps to an ID that was already supplied."
        return { name, topicId: topic.topicId, error: Errors.INVALID_REQUEST, message }
      }
      if (topic !== undefined) return { name: topic.name, topicId: topic.topicId }
      const error = name === null ? Errors.UNKNOWN_TOPIC_ID : Errors.UNKNOWN_TOPIC_OR_PARTITION
      return {
        name,
        topicId,
        error,
        message:
          name === null
            ? "This server does not host this topic ID."
            : "This server does not host this topic-partition.",
      }
    })
  const deletable = wanted.filter(({ error }) => error === undefined)
  // The id that no topic has makes the response wait until the image is committed, also if nothing is deleted.
  const topicIds = deletable.length === 0 ? [zeroUuid] : deletable.map(({ topicId }) => topicId)
  const results = await services.controller.deleteTopics(topicIds, context.admitPartitions)
  const outcomes = new Map(deletable.map(({ topicId }, index) => [topicId, results[index]!]))
  return {
    responses: wanted.map(({ name, topicId, error, message }) => {
      const outcome = error === undefined ? outcomes.get(topicId)! : undefined
      const failure = outcome !== undefined && "failure" in outcome ? outcome.failure : undefined
      return {
        name,
        topicId,
        errorCode: error ?? failure?.errorCode ?? Errors.NONE,
        errorMessage: message ?? failure?.errorMessage ?? null,
      }
    }),
  }
})
