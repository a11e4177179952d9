/**
 * Keeps what the user has typed while its fields are not shown: after Back, in another tab, during an outage.
 *
 * The values are in memory. Only when a session ends do they pass through the storage of the browser's tab, because the
 * login loads the page again. So they must be JSON, and no password belongs here.
 */
import { createContext } from "preact"
import { useContext, useMemo, useState } from "preact/hooks"
import { currentPlace } from "./router.js"

const scopesMax = 100
const storageKey = "ottla-typed"

/** By scope and name. The scope that was changed last is the last. */
let scopes = new Map<string, Record<string, unknown>>()

/** Names the dialog that a field is in. */
export const KeptScope = createContext<string | undefined>(undefined)

export const pageScope = (): string => JSON.stringify(currentPlace().path)

export function keep(scope: string, name: string, value: unknown): void {
  const values = { ...scopes.get(scope), [name]: value }
  scopes.delete(scope)
  scopes.set(scope, values)
  if (scopes.size > scopesMax) scopes.delete(scopes.keys().next().value!)
}

export const kept = (scope: string, name: string): unknown => scopes.get(scope)?.[name]

const sentName = "(sent)"

/** For a dialog that the user closes. What was sent stays, because its action has failed or may still fail. */
export function discardUnsent(scope: string): void {
  if (kept(scope, sentName) !== true) scopes.delete(scope)
}

/** Call the result when the action has succeeded. What was typed in a dialog that was opened again stays then. */
export function markSent(scope: string): (hasStayed: boolean) => void {
  keep(scope, sentName, true)
  const sent = scopes.get(scope)
  return (hasStayed) => {
    if (hasStayed || scopes.get(scope) === sent) scopes.delete(scope)
    else keep(scope, sentName, false)
  }
}

/**
 * Like `useState`. In a dialog the value lasts until its action succeeds, or the user closes it without an attempt.
 * With `of` "page", the dialogs and tabs of a page share it.
 */
export function useKept<T>(name: string, initial: T, of: "dialog" | "page" = "dialog") {
  const dialog = useContext(KeptScope)
  const page = useMemo(pageScope, [])
  const scope = of === "dialog" ? (dialog ?? page) : page
  const [first] = useState(initial)
  const [, render] = useState<object>()
  const read = (): T => (kept(scope, name) as T | undefined) ?? first
  const set = (next: T | ((before: T) => T)): void => {
    keep(scope, name, next instanceof Function ? next(read()) : next)
    render({})
  }
  return [read(), set] as const
}

export function keepForLogin(user: string | null): void {
  try {
    sessionStorage.setItem(storageKey, JSON.stringify({ user, scopes: [...scopes] }))
  } catch {
    // The storage is disabled or full, and there is no other place.
  }
}

/** Another user gets nothing. */
export function restoreAfterLogin(user: string | null): void {
  try {
    const stored = JSON.parse(sessionStorage.getItem(storageKey) ?? "null")
    sessionStorage.removeItem(storageKey)
    if (stored?.user === user) scopes = new Map(stored.scopes)
  } catch {
    // The storage is disabled, so nothing was kept.
  }
}
