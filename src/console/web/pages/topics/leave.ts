/** Opens another page at the end of an action. */
import { navigate, setParams } from "../../kit/router.js"

/** The Back button does not open the dialog again. */
export function leaveTo(address: string): void {
  setParams({ action: undefined })
  navigate(address)
}
