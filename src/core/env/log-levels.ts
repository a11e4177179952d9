/** The levels that a log can be set to, and the memory in which the threads of a process share their level. */
import type { LogLevel } from "./env.js"

/** Kafka's names, each with the lowest lines that it lets through. */
export const lowestLines = {
  TRACE: "debug",
  DEBUG: "debug",
  INFO: "info",
  WARN: "warn",
  ERROR: "error",
  FATAL: "error",
} as const satisfies Readonly<Record<string, LogLevel>>

export type LoggerLevel = keyof typeof lowestLines

export const loggerLevels = Object.keys(lowestLines) as readonly LoggerLevel[]

/** One byte: an index of `loggerLevels`. A thread that receives it shares it, and a process gets a copy. */
export type LevelMemory = Uint8Array

export function levelMemory(level: LogLevel, buffer: ArrayBufferLike = new SharedArrayBuffer(1)): LevelMemory {
  return new Uint8Array(buffer).fill(loggerLevels.indexOf(level.toUpperCase() as LoggerLevel))
}
