/** Finds the limits of a real process and its container, and measures their use. Only servers load it. */
import { readdirSync, readFileSync, statSync } from "node:fs"
import { availableParallelism, totalmem } from "node:os"
import { getHeapSpaceStatistics, getHeapStatistics } from "node:v8"
import { sizeUnits } from "../../base/units.js"
import type { ResourceFigures, Resources } from "../resources.js"
import { groupLimits } from "./cgroups.js"

export interface ProcessLimits extends ResourceFigures {
  readonly cores: number
}

const isLinux = process.platform === "linux"

export function processLimits(): ProcessLimits {
  const group = groupLimits(readText)
  return {
    descriptors: descriptorLimit(),
    memoryBytes: Math.min(group.memoryBytes, totalmem()),
    heapBytes: heapLimit(),
    // Node misses the quota on some machines with version 1 of control groups.
    cores: Math.max(1, Math.min(availableParallelism(), Math.floor(group.cores))),
  }
}

export class NodeResources implements Resources {
  #memoryBytes: number | undefined
  #retainedBytes = 0
  /** Only a full collection finalizes an object. */
  readonly #collections = new FinalizationRegistry<undefined>(() => {
    this.#retainedBytes = oldGenerationBytes()
    this.#collections.register({}, undefined)
  })

  constructor(
    readonly nodes: number,
    readonly limits: ResourceFigures = processLimits(),
  ) {
    this.#collections.register({}, undefined)
  }

  used(): ResourceFigures {
    // Without a free descriptor the last value stays.
    this.#memoryBytes = ownMemoryBytes() ?? this.#memoryBytes
    return { descriptors: this.#openDescriptors(), memoryBytes: this.#memoryBytes, heapBytes: oldGenerationBytes() }
  }

  retainedHeapBytes(): number {
    return Math.min(this.#retainedBytes, oldGenerationBytes())
  }

  #openDescriptors(): number | undefined {
    try {
      // From Linux 6.2 on, the size is the count. A listing includes its own descriptor.
      if (isLinux) return statSync("/proc/self/fd").size || readdirSync("/proc/self/fd").length - 1
      return readdirSync("/dev/fd").length - 1
    } catch (error) {
      return systemCode(error) === "EMFILE" ? this.limits.descriptors : undefined
    }
  }
}

/** Throws other errors again. */
function systemCode(error: unknown): string {
  const { code } = error as NodeJS.ErrnoException
  if (code === undefined) throw error
  return code
}

function readText(path: string): string | undefined {
  try {
    return isLinux ? readFileSync(path, "latin1") : undefined
  } catch (error) {
    systemCode(error)
    return undefined
  }
}

/** Node has already raised the soft limit as far as it can. */
function descriptorLimit(): number | undefined {
  if (process.platform === "win32") return undefined
  if (isLinux) return Number(/^Max open files +(\d+)/m.exec(readText("/proc/self/limits") ?? "")?.[1]) || undefined
  const report = process.report.getReport() as { userLimits?: { open_files?: { soft: number | "unlimited" } } }
  return Number(report.userLimits?.open_files?.soft) || undefined
}

/** On Linux without pages of files, which the system takes back when it needs them. */
function ownMemoryBytes(): number | undefined {
  if (!isLinux) return process.memoryUsage.rss()
  const status = readText("/proc/self/status") ?? ""
  const found = /^RssAnon:\s+(\d+)/m.exec(status) ?? /^VmRSS:\s+(\d+)/m.exec(status)
  return found === null ? undefined : Number(found[1]) * sizeUnits.kib!
}

/** The process aborts at the limit of the old generation. V8 adds the young one, which is large beside a low flag. */
function heapLimit(): number {
  const flags = [process.env.NODE_OPTIONS, ...process.execArgv].join(" ")
  const mebibytes = Number([...flags.matchAll(/--max[-_]old[-_]space[-_]size=(\d+)/g)].at(-1)?.[1])
  return Math.min(getHeapStatistics().heap_size_limit, mebibytes * sizeUnits.mib! || Infinity)
}

function oldGenerationBytes(): number {
  const spaces = getHeapSpaceStatistics().filter(({ space_name: name }) => !name.startsWith("new_"))
  return spaces.reduce((sum, { space_used_size: bytes }) => sum + bytes, 0)
}
