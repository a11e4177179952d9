/** Reads the record of a letter that has no content because the record is too large for the dead-letter topic. */
import { isNotFound } from "../../admin/routing.js"
import { headerPrefix } from "../../consumer/group/failed-records.js"
import type { ConsumerRecord } from "../../consumer/record.js"
import { untraced } from "../../options/options.js"
import { type DeadLetter, type LetterBatch, type LetterTopic, resultOf, unreadableHeader } from "./letters.js"
import { digestOf } from "./sent-jobs.js"

/** Of the records that are read for one batch. */
const bytesMax = 16 << 20

/** The value of the header `ottla-unreadable`. A topic that was created again has other records at the same offsets. */
export function contentDigestOf({ key, value }: Pick<ConsumerRecord, "key" | "value">): string {
  return digestOf("", [key, value])
}

/** Returns the same letter if its record is damaged or deleted. Errors: those of the admin client and of a consumer. */
async function withContent({ client, admin }: LetterTopic, letter: DeadLetter): Promise<DeadLetter> {
  const digest = letter.record.headers.find(({ key }) => key === unreadableHeader)?.value?.toString()
  if (digest === undefined) return letter
  const { topic, partition, offset } = letter.origin
  const [end] = await admin.listOffsets([{ topic, partition }])
  if (isNotFound(end!.error) || resultOf(end).offset <= offset) return letter
  const partitions = [{ topic, partition }]
  await using consumer = client.consumer(untraced({ partitions, from: "earliest", until: { offset: offset + 1n } }))
  consumer.seek(topic, partition, offset)
  for await (const found of consumer) {
    if (found.offset !== offset || contentDigestOf(found) !== digest) break
    const isAdded = ({ key }: { key: string }): boolean => key.startsWith(headerPrefix)
    const headers = [...found.headers.filter((each) => !isAdded(each)), ...letter.record.headers.filter(isAdded)]
    return { ...letter, record: { ...letter.record, key: found.key, value: found.value, headers }, isUnreadable: false }
  }
  return letter
}

/** Gives the letters of a batch their content, and splits it if that is much. Errors: as `withContent`. */
export async function* withContents(topic: LetterTopic, { letters, last }: LetterBatch): AsyncGenerator<LetterBatch> {
  let part: DeadLetter[] = []
  let bytes = 0
  for (const given of letters) {
    if (bytes >= bytesMax) {
      yield { letters: part, last: part.at(-1)!.record }
      part = []
      bytes = 0
    }
    const letter = given.isUnreadable ? await withContent(topic, given) : given
    if (letter !== given) bytes += (letter.record.key?.length ?? 0) + (letter.record.value?.length ?? 0)
    part.push(letter)
  }
  yield { letters: part, last }
}
