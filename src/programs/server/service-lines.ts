/** Prints the ready line of a service, and the reason why it cannot start, in the format of its log. */
import { createLogger } from "../../core/env/node/logger.js"
import { say } from "../command/text.js"

export interface ServiceLines {
  /** Programs wait for this line. */
  ready(what: string): void
  failed(reason: string): void
}

export function serviceLines(format: "text" | "json"): ServiceLines {
  const write = (line: string): void => void process.stdout.write(line)
  if (format === "text")
    return { ready: (what) => write(`ottla is ready: ${what}\n`), failed: (line) => say(process, line) }
  return {
    ready: (what) => createLogger({ json: true, write }).log("info", `ottla is ready: ${what}`),
    failed: (reason) => createLogger({ json: true }).log("error", reason),
  }
}
