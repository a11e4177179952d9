/** Explains the error code of a topic in a response to Metadata, which has no field for a message. */
import { isValidTopicName } from "../../core/base/ids.js"
import { Errors, errorByCode } from "../../core/protocol/errors.js"

const collision =
  'The name collides with another topic: they differ only in "." and "_", or only in letter case, which the file system of the brokers ignores.'

export function topicRefusal(topic: string, errorCode: number): string {
  const collides = errorCode === Errors.INVALID_TOPIC_EXCEPTION && isValidTopicName(topic)
  return `topic ${topic}: ${collides ? collision : errorByCode(errorCode)?.message}`
}
