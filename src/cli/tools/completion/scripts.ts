// Each script asks `ottla completion suggest` at every Tab, so a saved one never gets out of date.
// The first line of the answer is `files` or `words`, and a word follows in each further line.

const BASH = `# Completion of ottla for bash. In ~/.bashrc: eval "$(ottla completion bash)"
_ottla() {
  local kind line
  COMPREPLY=()
  {
    read -r kind
    while IFS= read -r line; do COMPREPLY+=("$line"); done
  } < <("\${1/#\\~/$HOME}" completion suggest -- bash "\${COMP_LINE:0:COMP_POINT}" "$2" 2>/dev/null </dev/null)
  [[ $kind == files ]] || compopt +o default 2>/dev/null
  [[ \${COMPREPLY[0]-} != *= ]] || compopt -o nospace 2>/dev/null
  return 0
}
complete -o default -F _ottla ottla
`

const ZSH = `#compdef ottla
# Completion of ottla for zsh. In ~/.zshrc, after compinit: eval "$(ottla completion zsh)"
_ottla() {
  local -a lines keys names described
  local line program=\${(Q)words[1]} tab=$'\\t'
  lines=("\${(@f)$("\${program/#\\~/$HOME}" completion suggest -- zsh "\${(@Q)words[2,CURRENT-1]}" "\${(Q)PREFIX}" 2>/dev/null </dev/null)}")
  if [[ $lines[1] == files ]]; then
    compset -P '--[^=]#='
    _files
    return
  fi
  for line in "\${(@)lines[2,-1]}"; do
    case $line in
      *$tab*) described+=("\${line/$tab/:}") ;;
      *=) keys+=("$line") ;;
      *) names+=("$line") ;;
    esac
  done
  local result=1
  (( $#described )) && _describe ottla described && result=0
  compadd -S '' -a keys && result=0
  compadd -a names && result=0
  return result
}
if [[ $funcstack[1] == _ottla ]]; then _ottla "$@"; else compdef _ottla ottla; fi
`

const FISH = `# Completion of ottla for fish. In ~/.config/fish/config.fish: ottla completion fish | source
function __ottla_complete
    set -l words (commandline -opc)
    set -l token (commandline -ct)
    set -l typed (string unescape -- "$token")
    set -l program (string replace -r -- '^~' $HOME $words[1])
    set -l lines ($program completion suggest -- fish $words[2..] "$typed" 2>/dev/null </dev/null)
    if test "$lines[1]" = files
        # A command without completions gets files.
        complete -C "__ottla_files $token"
    else
        string join -- \\n $lines[2..]
    end
end
complete -c ottla -e
complete -c ottla -f -a '(__ottla_complete)'
`

export const SCRIPTS = { bash: BASH, zsh: ZSH, fish: FISH } as const
