/** The result of one readiness check. */
export interface Check {
  readonly name: string
  readonly isOk: boolean
  /** The reason of a failure, or the present state. */
  readonly detail: string
}

/** For readers without a login. The details have paths and addresses. */
export const withoutDetails = (checks: readonly Check[]): Check[] =>
  checks.map((check) => ({ ...check, detail: check.isOk ? "ok" : "see the server's log" }))

export const stillStarting = (detail: string): Check[] => [{ name: "started", isOk: false, detail }]

/** The response of `/readyz`. */
export function readinessAnswer(found: readonly Check[]): { readonly status: 200 | 503; readonly body: object } {
  const isReady = found.every(({ isOk }) => isOk)
  const checks = found.map(({ name, isOk, detail }) => ({ name, ok: isOk, detail }))
  return { status: isReady ? 200 : 503, body: { status: isReady ? "ready" : "not ready", checks } }
}
