/** Finds the places in a value that the issues of a schema are about, also inside the branches of unions. */
import type { outputOf } from "./standard-schema.js"

export type SchemaResult<Output> = Parameters<typeof outputOf<Output>>[0]
export type SchemaIssue = NonNullable<SchemaResult<unknown>["issues"]>[number]
export type Path = readonly string[]

export interface Fault {
  readonly path: Path
  /** The issue names the type bigint. Without that, the schema may still want one. */
  readonly wantsBigint: boolean
  /** The outermost union around it. The items of an array have their own, because each can take another branch. */
  readonly unionPath?: Path
}

/** The fields in which libraries report the issues of the branches of a union. */
interface UnionIssue extends SchemaIssue {
  /** Zod and Valibot name the type here, also if the message is the program's own. */
  readonly expected?: unknown
  /** The same for ArkType. */
  readonly domain?: unknown
  /** Valibot. The paths begin at the union. */
  readonly issues?: readonly SchemaIssue[]
  /** Zod 3. The paths are complete. */
  readonly unionErrors?: readonly { readonly issues: readonly SchemaIssue[] }[]
  /** Zod 4 has a list for each branch, with paths that begin at the union. ArkType has issues with complete paths. */
  readonly errors?: readonly (SchemaIssue | SchemaIssue[])[]
}

const asksForBigint = ({ expected, domain }: UnionIssue): boolean => expected === "bigint" || domain === "bigint"

export const isIndex = (key: string): boolean => /^\d+$/.test(key)

/** Where a library keeps the branches apart, those with a fault that cannot be mended are left out. */
export function faultsOf(issues: readonly UnionIssue[], base: Path, canMend: (path: Path) => boolean): Fault[] {
  const faults: Fault[] = []
  for (const issue of issues) {
    const path = [...base]
    for (const step of issue.path ?? []) path.push(String(typeof step === "object" ? step.key : step))
    const inner = canMend(path) ? [] : faultsOfBranches(issue, path, canMend)
    if (inner.length === 0) faults.push({ path, wantsBigint: asksForBigint(issue) })
    for (const fault of inner)
      faults.push(fault.unionPath?.slice(path.length).some(isIndex) ? fault : { ...fault, unionPath: path })
  }
  return faults
}

function faultsOfBranches(union: UnionIssue, path: Path, canMend: (path: Path) => boolean): Fault[] {
  const ofBranch = (issues: readonly SchemaIssue[], base: Path): Fault[] => {
    const faults = faultsOf(issues, base, canMend)
    return faults.every((fault) => canMend(fault.path)) ? faults : []
  }
  if (Array.isArray(union.issues)) return faultsOf(union.issues, path, canMend)
  if (Array.isArray(union.unionErrors)) return union.unionErrors.flatMap(({ issues }) => ofBranch(issues, []))
  if (!Array.isArray(union.errors)) return []
  return union.errors.flatMap((branch) => (Array.isArray(branch) ? ofBranch(branch, path) : ofBranch([branch], [])))
}
