/** Answers the calls for records: reading, searching and producing. */
import * as v from "valibot"
import { isValidTopicName } from "../../../core/base/ids.js"
import { allows } from "../../../client/admin/diagnosis/inquirer.js"
import { BrokerError } from "../../../client/errors.js"
import { Errors } from "../../../core/protocol/errors.js"
import type { Handlers, UserClients } from "../handler.js"
import { headersMax } from "../records/bounds.js"
import { recordDetail } from "../records/detail.js"
import { readPage, readTail } from "../records/pages.js"
import { example, produce } from "../records/produce.js"
import { subjectsOf } from "../records/schemas.js"
import { columnsMax, filterLengthMax, pageRecordsMax, type RecordCalls, recordFormats } from "../shared/records.js"

const int32Max = 0x7fffffff
const nameLengthMax = 32_767

const whole = (min: number, max: number) => v.pipe(v.number(), v.integer(), v.minValue(min), v.maxValue(max))
const textUpTo = (lengthMax: number) => v.pipe(v.string(), v.maxLength(lengthMax))

const topic = v.pipe(v.string(), v.check(isValidTopicName, "topic: this is not a valid name"))
const partition = whole(0, int32Max)
const offset = whole(0, Number.MAX_SAFE_INTEGER)
const decoding = { keyFormat: v.picklist(recordFormats), valueFormat: v.picklist(recordFormats) }
const query = {
  ...decoding,
  topic,
  partition: v.nullable(partition),
  isCommitted: v.boolean(),
  contains: textUpTo(filterLengthMax),
  where: textUpTo(filterLengthMax),
  columns: v.optional(
    v.pipe(v.array(textUpTo(filterLengthMax)), v.maxLength(columnsMax, `columns: at most ${columnsMax}`)),
  ),
}

const start = v.variant("from", [
  v.strictObject({ from: v.picklist(["newest", "oldest"]) }),
  v.strictObject({ from: v.literal("offset"), offset }),
  v.strictObject({ from: v.literal("time"), time: offset, until: v.optional(offset) }),
])

const cursor = v.pipe(
  v.array(v.strictTuple([partition, offset, offset, v.nullable(v.number()), offset])),
  v.check((all) => new Set(all.map(([index]) => index)).size === all.length, "cursor: it has a partition twice"),
)

const isBase64 = (text: string): boolean => text.length % 4 === 0 && /^[A-Za-z0-9+/]*={0,2}$/.test(text)

const schemaChoice = {
  subject: textUpTo(nameLengthMax),
  version: v.optional(whole(1, int32Max)),
  messageName: v.optional(textUpTo(nameLengthMax)),
}

const payload = v.nullable(
  v.variant("form", [
    v.strictObject({ form: v.literal("text"), text: v.string() }),
    v.strictObject({ form: v.literal("base64"), text: v.pipe(v.string(), v.check(isBase64, "it is not base64")) }),
    v.strictObject({ form: v.literal("schema"), text: v.string(), ...schemaChoice }),
  ]),
)

async function describe({ lookup }: UserClients, { topic: name }: { readonly topic: string }) {
  const { errorCode, partitions, topicAuthorizedOperations } = (await lookup.metadata([name], true)).topics[0]!
  if (errorCode !== Errors.NONE) throw new BrokerError(errorCode, `topic ${name}`)
  return { partitions: partitions.length, mayWrite: allows(topicAuthorizedOperations, "write") }
}

/** The size of a request limits the lengths of cursors and payloads. */
export const recordHandlers: Handlers<RecordCalls> = {
  "records.describe": { kind: "read", input: v.strictObject({ topic }), run: describe },
  "records.subjects": {
    kind: "read",
    input: v.strictObject({ topic }),
    async run(clients, { topic: name }) {
      // A request for a forbidden subject would be in the audit log, and a list is not.
      const subjects = await subjectsOf(clients)
      return { key: subjects.includes(`${name}-key`), value: subjects.includes(`${name}-value`) }
    },
  },
  "records.example": { kind: "read", input: v.strictObject(schemaChoice), run: example },
  "records.read": {
    kind: "read",
    input: v.strictObject({
      ...query,
      start,
      cursor: v.nullable(cursor),
      topicId: v.optional(textUpTo(nameLengthMax)),
      limit: whole(1, pageRecordsMax),
      isComplete: v.optional(v.boolean()),
    }),
    run: (clients, input, { scans }) => readPage(clients, input, scans),
  },
  "records.tail": {
    kind: "read",
    input: v.strictObject({ ...query, cursor: v.nullable(v.array(v.nullable(offset))) }),
    run: readTail,
  },
  "records.get": { kind: "read", input: v.strictObject({ ...decoding, topic, partition, offset }), run: recordDetail },
  "records.produce": {
    kind: "change",
    input: v.strictObject({
      topic,
      partition: v.nullable(partition),
      key: payload,
      value: payload,
      headers: v.pipe(v.array(v.strictObject({ name: v.string(), value: payload })), v.maxLength(headersMax)),
    }),
    run: produce,
  },
}
