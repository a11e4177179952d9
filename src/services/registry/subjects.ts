/**
 * Reads and builds the names of subjects. `:.ctx:name` is a subject in the context `.ctx`, and `name` one in the
 * default context `.`. A context without a name, `:.ctx:`, stands for its settings or for all of its subjects.
 */
export const defaultContext = "."
/** Has the settings that apply to all contexts. */
export const globalScope = ":.__GLOBAL:"
/** As a prefix, it matches all contexts. */
export const everyContext = ":*:"

export interface Subject {
  readonly context: string
  readonly name: string
}

export function splitSubject(subject: string): Subject {
  if (!subject.startsWith(":.")) return { context: defaultContext, name: subject }
  const end = subject.indexOf(":", 2)
  if (end < 0) return { context: subject.slice(1), name: "" }
  return { context: subject.slice(1, end), name: subject.slice(end + 1) }
}

export const contextOf = (subject: string): string => splitSubject(subject).context

export const inContext = (context: string, name = ""): string =>
  context === defaultContext ? name : `:${context}:${name}`

/** The form in which a subject is stored. */
export function normalSubject(subject: string): string {
  const { context, name } = splitSubject(subject)
  return inContext(context, name)
}

/** A subject without a context is in the context of `parent`. */
export const besideSubject = (parent: string, subject: string): string =>
  subject.startsWith(":.") ? normalSubject(subject) : inContext(contextOf(parent), subject)

/** Whether `scope` is the subject, its context, or all contexts. */
export const isInScope = (scope: string, subject: string): boolean =>
  scope === subject || scope === globalScope || scope === inContext(contextOf(subject))

export function hasPrefix(subject: string, prefix: string): boolean {
  if (prefix.startsWith(everyContext)) return splitSubject(subject).name.startsWith(prefix.slice(everyContext.length))
  return subject.startsWith(prefix.startsWith(":.:") ? prefix.slice(3) : prefix)
}

/** `isForSettings`: the name may be that of the common settings. */
export function isValidSubject(subject: string, isForSettings = false): boolean {
  const { context, name } = splitSubject(subject)
  if (/\p{Cc}|\p{Surrogate}/u.test(subject) || name === "__GLOBAL" || name === "__EMPTY") return false
  if (subject.startsWith(everyContext)) return false
  return inContext(context) !== globalScope || (isForSettings && name === "")
}

/** Paths name a context as `ctx`, `.ctx` or `:.ctx:`. */
export const contextNamed = (text: string): string => `.${text.replace(/^:?\.?|:$/g, "")}`
