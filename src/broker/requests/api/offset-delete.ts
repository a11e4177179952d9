/**
 * OffsetDelete: passes the request to the group coordinator, which deletes committed offsets.
 *
 * Behaviour: topics and partitions that do not exist are not passed on, and have their own errors. An error of the
 *            whole group replaces them.
 */
import { Errors, type ErrorCode } from "../../../core/protocol/errors.js"
import type { ResponseInputOf } from "../../../core/protocol/message.js"
import { offsetDelete } from "../../../core/protocol/messages/offset-delete.js"
import { accessOf } from "../access/access.js"
import { handler } from "../services.js"

type Partitions = ResponseInputOf<typeof offsetDelete>["topics"][number]["partitions"]

export const offsetDeleteHandler = handler(offsetDelete, async (services, request, context) => {
  const access = accessOf(services, context)
  const { groupId } = request
  if (groupId === "") return { errorCode: Errors.INVALID_GROUP_ID, topics: [] }
  const image = services.image()
  const answers = new Map<string, { readonly partitionIndex: number; readonly errorCode: ErrorCode | number }[]>()
  const answer = (name: string, partitions: Partitions) => {
    const before = answers.get(name)
    if (before === undefined) answers.set(name, [...partitions])
    else before.push(...partitions)
  }
  const known = request.topics.flatMap(({ name, partitions }) => {
    if (!access.may("read", "topic", name)) {
      answer(
        name,
        partitions.map(({ partitionIndex }) => ({ partitionIndex, errorCode: Errors.TOPIC_AUTHORIZATION_FAILED })),
      )
      return []
    }
    const exists = ({ partitionIndex }: { partitionIndex: number }) =>
      image.topics.get(name)?.partitions[partitionIndex] !== undefined
    const missing = partitions.filter((each) => !exists(each))
    if (missing.length > 0)
      answer(
        name,
        missing.map(({ partitionIndex }) => ({ partitionIndex, errorCode: Errors.UNKNOWN_TOPIC_OR_PARTITION })),
      )
    const present = partitions.filter(exists)
    return present.length === 0 && partitions.length > 0 ? [] : [{ name, partitions: present }]
  })
  const response = await services.groups.deleteOffsets({ groupId, topics: known })
  if (response.errorCode !== Errors.NONE) return { errorCode: response.errorCode, topics: [] }
  for (const { name, partitions } of response.topics) answer(name, partitions)
  return { errorCode: Errors.NONE, topics: [...answers].map(([name, partitions]) => ({ name, partitions })) }
})
