/**
 * Writes log lines to a stream, as text or as JSON.
 *
 * Each message is exactly one line. Control characters are escaped, so that data of a client cannot forge lines or
 * control the terminal.
 */
import type { Logger, LogLevel } from "../env.js"
import { type LevelMemory, type LoggerLevel, levelMemory, loggerLevels, lowestLines } from "../log-levels.js"

const order: Readonly<Record<LogLevel, number>> = { debug: 0, info: 1, warn: 2, error: 3 }
const fieldCharactersMax = 4096

export interface LoggerOptions {
  /** Messages below this level are dropped. Loggers with the same memory have one level. Default: `info`. */
  level?: LogLevel | LevelMemory
  json?: boolean
  /** Receives whole lines including the line feed. Default: standard error. */
  write?: (line: string) => void
  wallMs?: () => number
}

// biome-ignore lint/suspicious/noControlCharactersInRegex: these are what must not get through
const control = /[\u0000-\u001f\u007f-\u009f\u2028\u2029]/g
const escaped = (text: string) =>
  text.replace(control, (character) =>
    character === "\n"
      ? "\\n"
      : character === "\r"
        ? "\\r"
        : character === "\t"
          ? "\\t"
          : `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`,
  )

function plain(value: unknown): unknown {
  if (value instanceof Error) return value.stack ?? `${value.name}: ${value.message}`
  if (typeof value === "bigint" || typeof value === "symbol") return String(value)
  return value
}

function fieldText(value: unknown): string {
  const simple = plain(value)
  let text: string
  try {
    text =
      typeof simple === "string" ? simple : (JSON.stringify(simple, (_key, inner) => plain(inner)) ?? String(simple))
  } catch {
    text = String(simple)
  }
  if (text.length > fieldCharactersMax) text = `${text.slice(0, fieldCharactersMax)}...`
  text = escaped(text)
  return typeof simple === "string" && /[\s"=]|^$/.test(text) ? `"${text.replace(/"/g, '\\"')}"` : text
}

export function createLogger(options: LoggerOptions = {}): Logger {
  const { level: given = "info" } = options
  const memory = typeof given === "string" ? levelMemory(given, new ArrayBuffer(1)) : given
  const present = (): LoggerLevel => loggerLevels[memory[0]!]!
  const write = options.write ?? ((line: string) => void process.stderr.write(line))
  const wallMs = options.wallMs ?? Date.now
  return {
    get level(): LoggerLevel {
      return present()
    },
    set level(level: LoggerLevel) {
      memory[0] = loggerLevels.indexOf(level)
    },
    log(level, message, fields) {
      if (order[level] < order[lowestLines[present()]]) return
      const time = new Date(wallMs()).toISOString()
      if (options.json) {
        const line: Record<string, unknown> = { time, level, message }
        for (const [name, value] of Object.entries(fields ?? {}))
          line[name in line ? `field.${name}` : name] = plain(value)
        let text: string
        try {
          text = JSON.stringify(line, (_key, value) => plain(value))
        } catch {
          text = JSON.stringify({ time, level, message })
        }
        write(`${escaped(text)}\n`)
        return
      }
      let line = `${time} ${level.toUpperCase().padEnd(5)} ${escaped(message)}`
      for (const [name, value] of Object.entries(fields ?? {}))
        if (value !== undefined) line += ` ${escaped(name)}=${fieldText(value)}`
      write(`${line}\n`)
    },
  }
}
