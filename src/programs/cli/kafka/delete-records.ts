/** `kafka-delete-records.sh`: deletes all records before the offsets in a JSON file. */
import { CommandError } from "../../command/errors.js"
import type { Io } from "../../command/io.js"
import { readText } from "../../command/connection/client-properties.js"
import { readPartitions } from "./json-files.js"
import { readOptions, required } from "./options.js"
import { exceptionText, print, withCluster } from "./tool.js"

export async function deleteRecords(args: readonly string[], io: Io): Promise<number> {
  const options = readOptions({ "offset-json-file": "value" }, args)
  const path = required(options, "offset-json-file")
  const wanted = parseOffsets(readText(path))
  return withCluster(io, options, async ({ admin }) => {
    print(io, "Executing records delete operation")
    const results = await admin.deleteRecords(wanted)
    print(io, "Records delete operation completed:")
    for (const each of results) {
      const name = `${each.topic}-${each.partition}`
      print(
        io,
        each.error === undefined
          ? `partition: ${name}\tlow_watermark: ${each.logStartOffset}`
          : `partition: ${name}\terror: ${exceptionText(each.error)}`,
      )
    }
    return undefined
  })
}

const form =
  '{"partitions":[{"topic":"t","partition":0,"offset":1}],"version":1}, where the offset -1 means all records'

/** Errors: CommandError with the expected format of the file. */
export function parseOffsets(text: string): { topic: string; partition: number; before: bigint | "latest" }[] {
  return readPartitions(text, form).map(({ topic, partition, fields: { offset } }) => {
    if (!Number.isInteger(offset) || Number(offset) < -1)
      throw new CommandError(
        `${topic}-${partition} has the invalid offset ${JSON.stringify(offset)}; the file must have the form ${form}`,
      )
    return { topic, partition, before: offset === -1 ? "latest" : BigInt(Number(offset)) }
  })
}
