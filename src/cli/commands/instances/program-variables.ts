import { createHash } from 'node:crypto'
import type { Variables } from '../../../config/environment.ts'

/**
 * The variables in which two terminals, logins or steps of a CI job differ, and the addresses that
 * a user exports after a first start. A name that ends with `*` is a prefix.
 */
const OF_SESSION = `
  _* PWD OLDPWD SHLVL SHELL SHELL_* PATH MANPATH INFOPATH FPATH PS1 PS2 PROMPT PROMPT_COMMAND
  HISTFILE HISTSIZE HISTCONTROL BASH_* ZSH* ZDOTDIR USER_ZDOTDIR STARSHIP_* ATUIN_* POSH_* P9K_*
  MCFLY_* DIRENV_* FNM_* NVM_* MISE_* EDITOR VISUAL PAGER LESS* BROWSER LS_COLORS LSCOLORS LANG LC_*
  TERM TERM_* TERMINFO* TERMCAP TERMINAL_EMULATOR COLORTERM COLORFGBG COLUMNS LINES TTY GPG_*
  TMUX* STY WINDOW WINDOWID WINDOWPATH ZELLIJ* BYOBU_* ITERM_* KITTY_* ALACRITTY_* WEZTERM_*
  GHOSTTY_* WARP_* KONSOLE_* GNOME_* VTE_* TILIX_* TERMINATOR_* XTERM_* WT_* WSL* SESSIONNAME
  VSCODE_* CURSOR_TRACE_ID INTELLIJ_* ZED_* NVIM* INSIDE_EMACS GIT_ASKPASS CHROME_DESKTOP
  SSH_AUTH_SOCK SSH_AGENT_PID SSH_CLIENT SSH_CONNECTION SSH_TTY MOTD_SHOWN DISPLAY WAYLAND_DISPLAY
  XAUTHORITY XDG_* ORIGINAL_XDG_* DBUS_* DESKTOP_* GIO_* GDK_* XPC_* SECURITYSESSIONID
  LAUNCHINSTANCEID COMMAND_MODE INVOCATION_ID JOURNAL_STREAM SYSTEMD_EXEC_PID
  NPM_* INIT_CWD NODE COLOR BERRY_BIN_FOLDER MAKEFLAGS MAKELEVEL MAKE_TERM* MFLAGS
  GITHUB_ACTION* GITHUB_ENV GITHUB_OUTPUT GITHUB_PATH GITHUB_STATE GITHUB_STEP_SUMMARY
  BOOTSTRAP_SERVERS KAFKA_* OTTLA_*`
  .trim()
  .split(/\s+/)

/**
 * Returns the variables that may be settings of a program, sorted by name. Those with KAFKA_ or
 * OTTLA_ are left to the fingerprint, and the program gets other values for those in `replaced`.
 */
export function programVariables(variables: Variables, replaced: readonly string[]) {
  const isOfSession = (name: string) =>
    OF_SESSION.some((it) => (it.endsWith('*') ? name.startsWith(it.slice(0, -1)) : name === it))
  return Object.entries(variables)
    .filter(([name]) => !isOfSession(name.toUpperCase()) && !replaced.includes(name))
    .sort()
}

type Marks = Readonly<Record<string, string>>

/** Returns 16 bits of a hash of each value: enough to see a change, and too few to find a password. */
export function marksOf(variables: ReturnType<typeof programVariables>): Marks {
  const markOf = (value = '') => createHash('sha256').update(value).digest('hex').slice(0, 4)
  return Object.fromEntries(variables.map(([name, value]) => [name, markOf(value)]))
}

/** Returns the variables that differ between two starts, as far as that is known. */
export function differingNames(one: Marks | undefined, other: Marks | undefined): string[] {
  if (one === undefined || other === undefined) return []
  return Object.keys({ ...one, ...other })
    .filter((name) => one[name] !== other[name])
    .sort()
}
