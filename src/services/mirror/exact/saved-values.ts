/**
 * Saves the settings, offsets and ACLs that a fail-back replaces, and stores the notes that name them.
 *
 * Each file is JSON with a `version`, beside the files of records. Nothing deletes it. Its name has a hash of its
 * content, so a repeated step adds no file.
 */
import { createHash } from "node:crypto"
import { failBackNotePrefix } from "../../../broker/metadata/mirrors.js"
import { type LinkRun, remember, remembered } from "./link-run.js"

const formatVersion = 1
const namesMax = 20
const nameLengthMax = 300
/** Leaves room for the other parts within the 255 bytes of a file name. */
const mirrorLengthMax = 180

export const hashOf = (text: string): string => createHash("sha256").update(text).digest("hex").slice(0, 16)

function sentenceOf(title: string, names: readonly string[]): string {
  const shown = names.slice(0, namesMax).map((name) => name.slice(0, nameLengthMax))
  return `${title}: ${shown.join(", ")}${names.length > namesMax ? ` and ${names.length - namesMax} more` : ""}.`
}

async function store(run: LinkRun, id: string, note: string | null): Promise<void> {
  if ((remembered(run).get(failBackNotePrefix + id) ?? null) === note) return
  if (note !== null) run.env.log.log("warn", "a fail-back needs attention", { mirror: run.name, note })
  await remember(run, [[failBackNotePrefix + id, note]])
}

/** Replaces the note with this id. Without names there is none. */
export const noteNames = (run: LinkRun, id: string, title: string, names: readonly string[]): Promise<void> =>
  store(run, id, names.length === 0 ? null : sentenceOf(title, names.toSorted()))

/** `list` is the key of the values in the file. */
const kinds = {
  settings: { list: "settings", title: "The source's settings can replace those of" },
  offsetsBefore: { list: "offsets", title: "These groups had offsets before the fail-back" },
  offsets: { list: "offsets", title: "The offsets of these groups are corrected" },
  acls: { list: "acls", title: "These ACLs are removed, because the source lacks them" },
} as const

/** Resolves when the file and its note are durable. */
export async function saveValues<T>(
  run: LinkRun,
  kind: keyof typeof kinds,
  values: readonly T[],
  nameOf: (value: T) => string,
): Promise<void> {
  if (values.length === 0) return
  const { list, title } = kinds[kind]
  const text = `${JSON.stringify({ version: formatVersion, [list]: values }, null, 1)}\n`
  const hash = hashOf(text)
  const name = `${run.name.slice(0, mirrorLengthMax)}.${list}.${hash}.fail-back.json`
  const path = await run.saveFile(name, Buffer.from(text))
  const sentence = sentenceOf(title, [...new Set(values.map(nameOf))])
  await store(run, `${kind}.${hash}`, `${sentence} The broker ${run.nodeId} has saved the former ones in ${path}.`)
}
