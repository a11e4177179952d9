/** Gives all components the facts of the session. */
import { createContext } from "preact"
import { useContext } from "preact/hooks"
import type { Access } from "../../shared/session.js"

export const AccessContext = createContext<Access | undefined>(undefined)

export const useAccess = (): Access => useContext(AccessContext)!
