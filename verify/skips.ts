/**
 * Lists the tests and checks that may be skipped in CI, `release` and `full`. Any other skip is a failure there.
 *
 * A missing program is no reason: `.ci/run` installs it.
 */

interface AllowedSkip {
  /** Matches the name of a check, or "file: name" of a test. */
  readonly name: RegExp
  /** Matches the reason that it gives. A skip for another reason fails. */
  readonly says: RegExp
  readonly because: string
}

const allowedSkips: readonly AllowedSkip[] = [
  {
    name: /^src\/core\/env\/node\/(page-cache|send-regions)\./,
    says: /removed from the page cache|no such reads/,
    because: "this depends on the file system of the temporary folder",
  },
  {
    name: /^src\/core\/env\/disk\./,
    says: /namespaces are not available/,
    because: "most containers cannot create namespaces",
  },
  {
    name: /^src\/services\/console\/browser\/(overview|operations|queues|sql)\./,
    says: /other tests have created topics|it starts (its own|a second) broker|has no (exact mirrors|query service)|does not count jobs|neither priorities nor results/,
    because: "these tests do not apply when the check console-kafka runs them with Apache Kafka",
  },
  {
    name: /^smoke-wine$/,
    says: /V8 cannot reserve its memory/,
    because: "Node 26 does not start under Wine 8, the version of Debian 12",
  },
]

/** Returns the text of the failure, or undefined if the skip is listed. */
export function unlistedSkip(name: string, reason: string): string | undefined {
  if (allowedSkips.some((skip) => skip.name.test(name) && skip.says.test(reason))) return undefined
  return `it was skipped (${reason}), and verify/skips.ts does not allow that`
}
