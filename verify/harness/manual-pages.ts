/**
 * Lists the pages of the manual that have programs, and reads their blocks of code.
 *
 * The check `last-release` loads this file of a release by itself, so it imports only from Node.
 */
import { readFileSync } from "node:fs"

export const page = (name: string, root = "."): string => readFileSync(`${root}/docs/${name}.md`, "utf8")
export const readme = "../README"
/** The order matters: later programs read records that earlier ones have stored. */
export const pagesWithPrograms: readonly string[] = [
  "getting-started",
  "build/produce",
  "build/consume",
  "build/transactions",
  "build/typed-topics",
  "build/admin",
  "build/queues",
  "build/jobs",
  "build/database",
  "build/kafkajs",
  "build/testing",
  "build/schema-registry",
  "build/streams",
  "build/streams-monitoring",
  "build/streams-sql",
  "reference/queues",
  "reference/streams",
  "reference/testing",
]
/** These programs are only compiled. A service does not end, and `npm run compat -- debezium` runs the others. */
export const pagesThatAreCompiled: readonly string[] = ["build/service", "build/postgresql"]

export const blocksOf = (language: string, text: string): string[] =>
  [...text.matchAll(new RegExp(`\`\`\`${language}\n([\\s\\S]*?)\`\`\``, "g"))].map((match) => match[1]!)
