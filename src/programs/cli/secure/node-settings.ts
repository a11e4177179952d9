/** Reads and changes the text of a node's `server.properties`, and gives a new node the settings of the others. */
import { formatProperties, parseProperties } from "../../../core/config/properties.js"

export type Settings = ReadonlyMap<string, string>

/** The last definition of a name counts. */
export const settingsOf = (text: string): Settings =>
  new Map(parseProperties(text).map(({ name, value }) => [name, value]))

/** Changes, adds or, for undefined, removes definitions. Comments and all other lines stay. */
export function withSettings(text: string, changes: ReadonlyMap<string, string | undefined>): string {
  const lines: (string | undefined)[] = text.split(/\r\n|\r|\n/)
  if (lines.at(-1) === "") lines.pop()
  const missing = new Map(changes)
  for (const { name, line } of parseProperties(text)) {
    if (!changes.has(name)) continue
    let last = line - 1
    while (last + 1 < lines.length && /(^|[^\\])(\\\\)*\\$/.test(lines[last]!)) last++
    lines.fill(undefined, line - 1, last + 1)
    lines[line - 1] = definition(name, missing.get(name))
    missing.delete(name)
  }
  return [...lines, ...[...missing].map(([name, value]) => definition(name, value))]
    .flatMap((line) => (line === undefined ? [] : [`${line}\n`]))
    .join("")
}

function definition(name: string, value: string | undefined): string | undefined {
  if (value === undefined) return undefined
  // Java's format also escapes the colons of addresses, which is hard to read.
  const isPlain = /^[\w.-]+$/.test(name) && !/^\s|[\\\r\n]/.test(value)
  return isPlain ? `${name}=${value}` : formatProperties({ [name]: value }).slice(0, -1)
}

/** Settings that describe one node, also if all nodes happen to have the same value. */
const ownSettings: readonly string[] = [
  "advertised.listeners",
  "broker.id",
  "broker.rack",
  "controller.quorum.auto.join.enable",
  "cordoned.log.dirs",
  "listeners",
  "log.dir",
  "log.dirs",
  "metadata.log.dir",
  "ottla.http.listeners",
  "ottla.machine.id",
  "ottla.monitoring.listeners",
]
/** Settings that the commands derive from the list of nodes. */
const plannedSettings: readonly string[] = [
  "node.id",
  "process.roles",
  "controller.quorum.voters",
  "ottla.initial.users",
]

export interface Inherited {
  readonly text: string
  /** Settings that were taken from the other nodes. */
  readonly copied: readonly string[]
  /** Settings that were changed on other nodes, and whose value for this node is not known. */
  readonly undecided: readonly string[]
}

/**
 * Gives `generated`, the text for a new node, each setting on which the files of the other nodes agree. That includes
 * its absence. `others` has the present and the generated settings of each node.
 */
export function inherit(
  generated: string,
  others: readonly { readonly present: Settings; readonly generated: Settings }[],
): Inherited {
  const own = settingsOf(generated)
  const names = new Set([...own.keys(), ...others.flatMap(({ present }) => [...present.keys()])])
  const changes = new Map<string, string | undefined>()
  const undecided: string[] = []
  for (const name of names) {
    if (others.length === 0 || plannedSettings.includes(name)) continue
    const [value, ...further] = new Set(others.map(({ present }) => present.get(name)))
    if (ownSettings.includes(name)) {
      if (others.some((other) => other.present.get(name) !== other.generated.get(name))) undecided.push(name)
    } else if (further.length > 0) undecided.push(name)
    else if (value !== own.get(name)) changes.set(name, value)
  }
  const copied = [...changes].flatMap(([name, value]) => (value === undefined ? [] : [name]))
  return { text: withSettings(generated, changes), copied, undecided }
}
