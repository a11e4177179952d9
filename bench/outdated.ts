/** Finds the parts of bench/RESULTS.md that are from another version, and the commands that measure them again. */
import { rows as besideRows } from "./beside/rows.js"
import type { Store } from "./pages.js"
import { groupNames, rows } from "./rows.js"

/** The command that writes each report, by its title. */
const reportCommands = {
  Age: "npm run bench -- aged",
  Clients: "npm run bench -- clients floods",
  "Awaited sends": "npm run bench -- clients awaited",
  "A client with many partitions": "npm run bench -- clients partitions",
  "Followers of keys": "npm run bench -- clients followers",
  Commands: "npm run bench -- commands",
  "HTTP API": "npm run bench -- http",
  Queues: "npm run bench -- queues throughput memory fail-over",
  "Beside BullMQ": "npm run bench -- queues jobs",
  "Priorities and results": "npm run bench -- queues priorities",
  "Waiting keys": "npm run bench -- queues keys",
  "Jobs beyond the budget": "npm run bench -- queues budget",
  PostgreSQL: "npm run bench -- postgres",
  "Stream processing": "npm run bench -- streams",
  "Large cluster": "npm run bench -- large-cluster",
} as const

export type ReportTitle = keyof typeof reportCommands

export interface OutdatedPart {
  readonly title: string
  readonly command: string
}

export function outdatedResults({ figures, reports }: Store, version: string): OutdatedPart[] {
  const isOld = (stored: { readonly version: string } | undefined): boolean =>
    stored !== undefined && stored.version !== version
  const part = (title: string, words: readonly string[]): OutdatedPart => ({
    title,
    command: `npm run bench -- ${words.join(" ")}`,
  })
  const groups = groupNames.flatMap((group) => {
    const all = rows.filter((row) => row.group === group)
    const old = all.filter((row) => row.figures.some(({ id }) => isOld(figures[id]))).map(({ row }) => row)
    return old.length === 0 ? [] : [part(group, old.length === all.length ? [group] : old)]
  })
  const allBeside = Object.keys(besideRows)
  const beside = allBeside.filter((row) => isOld(figures[`beside/${row}`]))
  const besideWords = ["beside", ...(beside.length === allBeside.length ? [] : beside)]
  return [
    ...groups,
    ...(beside.length === 0 ? [] : [part("Beside other work", besideWords)]),
    ...Object.entries(reportCommands).flatMap(([title, command]) =>
      isOld(reports[title]) ? [{ title, command }] : [],
    ),
  ]
}
