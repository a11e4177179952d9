/** The forms that change and reset one setting. */
import { useState } from "preact/hooks"
import { lossOf, typedValue } from "../../../shared/setting-values.js"
import type { Setting, SettingsOwner } from "../../../shared/settings.js"
import { ActionForm } from "../../kit/action.js"
import { call } from "../../kit/api.js"
import { useOttla } from "../../kit/command.js"
import { TextField } from "../../kit/fields.js"
import { Note } from "../../kit/layout.js"
import { inWords, meaningOf, unitHint, valueText } from "./readable.js"

interface Props {
  readonly owner: SettingsOwner
  readonly setting: Setting
}

export const cleanupPolicies = ["delete", "compact", "compact,delete"] as const

function Loss({ setting, after }: { readonly setting: Setting; readonly after: string | null }) {
  const loss = lossOf(setting.name, setting.value, after)
  return <div aria-live="polite">{loss && <Note tone="warn">{loss}</Note>}</div>
}

export function ChangeSetting({ owner, setting }: Props) {
  const { name, isSecret, isBoolean, description } = setting
  const ottla = useOttla()
  const [text, setText] = useState(inWords(name, setting.value) ?? setting.value ?? "")
  const value = typedValue(name, text)
  const meaning = value === undefined ? "The unit is missing or not known." : meaningOf(name, value)
  return (
    <ActionForm
      submit="Change"
      command={ottla(
        ["config", "set"],
        [`${owner.type}/${owner.name}`, `${name}=${isSecret ? "SECRET" : (value ?? "VALUE")}`],
      )}
      isDisabled={value === undefined}
      run={async () => {
        await call("settings.change", { ...owner, setting: name, value: value! })
        return `${name} was changed.`
      }}
    >
      <p>{description}</p>
      <TextField
        label={name}
        type={isSecret ? "password" : "text"}
        value={text}
        onChange={setText}
        suggestions={isBoolean ? ["true", "false"] : name.endsWith("cleanup.policy") ? cleanupPolicies : undefined}
        hint={[unitHint(name), value !== undefined && meaning ? `This is ${meaning}.` : meaning].join(" ").trim()}
      />
      {!isSecret && <p class="muted">Present value: {valueText(name, setting.value)}</p>}
      <Loss setting={setting} after={value ?? ""} />
    </ActionForm>
  )
}

export function ResetSetting({ owner, setting }: Props) {
  const { name, inherited } = setting
  const ottla = useOttla()
  return (
    <ActionForm
      submit="Reset"
      command={ottla(["config", "unset"], [`${owner.type}/${owner.name}`, name])}
      run={async () => {
        await call("settings.change", { ...owner, setting: name, value: null })
        return `${name} was reset.`
      }}
    >
      <p>
        The {owner.type} gets the default of <code>{name}</code> again
        {inherited !== null && `: ${valueText(name, inherited)}`}.
      </p>
      <Loss setting={setting} after={inherited} />
    </ActionForm>
  )
}
