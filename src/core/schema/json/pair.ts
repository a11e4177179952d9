/** Collects the findings for one pair of nodes, and counts the work of the whole comparison. */
import { comparisonStepsMax, InvalidSchemaError } from "../format.js"
import { type Change, type Finding, lenientChanges } from "./findings.js"
import type { SchemaNode } from "./model.js"
import { compilePattern, type Pattern, patternSize, patternSizeMax } from "./patterns.js"

/** Yields the inner pairs that it needs, and receives their findings. So deep schemas do not use the stack. */
export type Steps<T = void> = Generator<readonly [writer: SchemaNode, reader: SchemaNode], T, readonly Finding[]>

/** Looking up a name or a value is less work than comparing a pair. */
export const stepsPerLookup = 1 / 8
export const stepsPerChar = 1 / 100

export class Work {
  private steps = 0
  private readonly patterns = new Map<string, { readonly pattern: Pattern; readonly size: number }>()

  /** Errors: InvalidSchemaError. */
  spend(steps: number): void {
    this.steps += steps
    if (this.steps > comparisonStepsMax)
      throw new InvalidSchemaError(`the comparison of the schemas needs more than ${comparisonStepsMax} steps`)
  }

  /** Errors: InvalidSchemaError. */
  matches(source: string, name: string): boolean {
    let known = this.patterns.get(source)
    if (known === undefined) {
      const size = patternSize(source)
      this.spend(4 * Math.min(size, patternSizeMax))
      known = { pattern: compilePattern(source), size }
      this.patterns.set(source, known)
    }
    this.spend(1 + known.size * name.length * stepsPerChar)
    return known.pattern.test(name)
  }
}

export class Pair {
  readonly findings: Finding[] = []

  constructor(
    readonly work: Work,
    private readonly isLenient: boolean,
  ) {}

  refuse(change: Change, path = ""): void {
    if (!this.isLenient || !lenientChanges.has(change)) this.findings.push({ path, found: change })
  }

  /** Adds the findings of an inner pair. Returns whether there are any. */
  include(path: string, found: readonly Finding[]): boolean {
    if (found.length > 0) this.findings.push({ path, found })
    return found.length > 0
  }

  /** Whether `whole` has all members of `part`. */
  contains(whole: ReadonlySet<string>, part: ReadonlySet<string>): boolean {
    if (part.size > whole.size) return false
    let chars = 0
    let isContained = true
    for (const each of part) {
      chars += each.length
      isContained &&= whole.has(each)
    }
    this.work.spend(part.size * stepsPerLookup + chars * stepsPerChar)
    return isContained
  }
}
