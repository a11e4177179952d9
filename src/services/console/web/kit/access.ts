/** Gives all components the facts of the session. */
import { createContext } from "preact"
import { useContext } from "preact/hooks"
import type { Access } from "../../shared/session.js"

export const AccessContext = createContext<Access | undefined>(undefined)

/** The address and the id of the cluster. Undefined before a login. */
export const ClusterName = createContext<string | undefined>(undefined)

export const useAccess = (): Access => useContext(AccessContext)!
