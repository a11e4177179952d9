/** Installs the other client libraries, and runs a load with one of them in `worker.ts`. */
import { execFileSync } from "node:child_process"
import { existsSync, mkdirSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { fileURLToPath } from "node:url"
import { isInstalled } from "../../compat/work.js"
import { runLong } from "../run.js"

export const versions = {
  ottla: "",
  kafkajs: "2.2.4",
  "@platformatic/kafka": "2.20.0",
  "node-rdkafka": "3.6.1",
} as const
export type Library = keyof typeof versions

export interface Result {
  readonly rate: number
  readonly cpuMicros: number
  readonly residentMb: number
}

const worker = fileURLToPath(new URL("./worker.js", import.meta.url))

/**
 * Installs the other libraries once; node-rdkafka compiles for a minute or two. Returns the libraries that are
 * installed.
 */
export function install(modules: string, wanted: readonly Library[], say: (line: string) => void): Library[] {
  mkdirSync(modules, { recursive: true })
  const file = join(modules, "package.json")
  if (!existsSync(file)) writeFileSync(file, '{ "private": true }\n')
  return wanted.filter((library) => {
    if (library === "ottla" || isInstalled(modules, library, versions[library])) return true
    say(`installing ${library} ${versions[library]} (once)`)
    try {
      execFileSync(
        "npm",
        ["install", "--no-audit", "--no-fund", "--loglevel=error", `${library}@${versions[library]}`],
        {
          cwd: modules,
          stdio: ["ignore", "ignore", "inherit"],
        },
      )
      return true
    } catch {
      say(`not measured: ${library} cannot be installed here`)
      return false
    }
  })
}

export async function runWorker(args: readonly (string | number)[]): Promise<Result> {
  const printed = await runLong(process.execPath, [worker, ...args.map(String)])
  return JSON.parse(printed.split("\n").find((line) => line.startsWith('{"rate"'))!) as Result
}
