/** Sets the password of a SCRAM user, so that the old password does not stay valid for any mechanism. */
import type { Admin } from "./admin.js"
import type { NewUser, ScramMechanismName, UserDescription } from "./users.js"

/** `present` undefined: the user is new. For an existing user, `mechanism` is one to add. */
export async function setEveryPassword(
  admin: Admin,
  { name, password, mechanism, iterations }: NewUser,
  present: UserDescription | undefined,
): Promise<void> {
  const wanted = new Map<ScramMechanismName | undefined, number | undefined>()
  for (const each of present?.credentials ?? []) wanted.set(each.mechanism, each.iterations)
  if (present === undefined || mechanism !== undefined) wanted.set(mechanism, wanted.get(mechanism))
  for (const [each, before] of wanted)
    await admin.setUser({ name, password, mechanism: each, iterations: iterations ?? before })
}
