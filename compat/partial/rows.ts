/** Lists all rows of the table by their names. */
import { expect } from "../work.js"
import { controls } from "./controls.js"
import { faults } from "./faults.js"
import type { Row } from "./scene.js"

export const rows: ReadonlyMap<string, Row> = new Map(Object.entries({ ...faults, ...controls }))

export const isAtController = (name: string): boolean => name.endsWith("@c")

/** `list` has names of rows, `faults` or `controls`, separated by commas. Errors: throws if a name is unknown. */
export function namedRows(list: string): string[] {
  const groups = new Map(Object.entries({ faults, controls }))
  const names = list.split(",").flatMap((word) => (groups.has(word) ? Object.keys(groups.get(word)!) : [word]))
  for (const name of names)
    expect(rows.has(name), `there is no row ${name}; use ${[...groups.keys(), ...rows.keys()].join(",")}`)
  return [...new Set(names)]
}
