/**
 * Parses the text of the JSON files of Kafka's tools that contain a list of partitions.
 *
 * The caller reads the file. Checks the fields that all these files have. An error contains the expected format of the
 * file.
 */
import { CommandError } from "../../command/errors.js"

export interface PartitionEntry {
  readonly topic: string
  readonly partition: number
  /** All fields of the entry. The caller checks the fields other than topic and partition. */
  readonly fields: Readonly<Record<string, unknown>>
}

/** Parses a file that should look like `form`. Errors: CommandError that contains `form`. */
export function readJson(
  text: string,
  form: string,
): { readonly fields: Readonly<Record<string, unknown>>; wrong(reason: string): CommandError } {
  const wrong = (reason: string) => new CommandError(`${reason}; the file must have the form ${form}`)
  let parsed: unknown
  try {
    parsed = JSON.parse(text)
  } catch (error) {
    throw wrong((error as Error).message)
  }
  const fields = Object(parsed) as Record<string, unknown>
  if ((fields.version ?? 1) !== 1) throw wrong(`Not supported version field value ${String(fields.version)}`)
  return { fields, wrong }
}

/** Reads the list of partitions. Each partition may occur only once. Errors: CommandError that contains `form`. */
export function readPartitions(text: string, form: string): PartitionEntry[] {
  const { fields, wrong } = readJson(text, form)
  const { partitions } = fields
  if (!Array.isArray(partitions)) throw wrong("Missing partitions field")
  const seen = new Set<string>()
  return partitions.map((each: unknown) => {
    const own = Object(each) as Record<string, unknown>
    const { topic, partition } = own
    if (typeof topic !== "string" || !Number.isInteger(partition) || Number(partition) < 0)
      throw wrong(`${JSON.stringify(each)} has no topic or no partition`)
    const name = `${topic}-${String(partition)}`
    if (seen.has(name)) throw wrong(`the file contains duplicate topic partitions: ${name}`)
    seen.add(name)
    return { topic, partition: Number(partition), fields: own }
  })
}
