#compdef semel
# Completion of semel for zsh. Add this line to ~/.zshrc, after compinit:
#   source <(semel completion zsh)

_semel() {
    local -a lines
    lines=("${(@f)$(${~words[1]} __complete "${(@)words[2,CURRENT]}" 2>/dev/null)}")
    case $lines[1] in
    file) compset -P 1 '-*='; _files ;;
    directory) compset -P 1 '-*='; _files -/ ;;
    word)
        lines=("${(@)lines[2,-1]/$'\t'/:}")
        _describe semel lines
        ;;
    esac
}

if [[ $funcstack[1] == _semel ]]; then # zsh has loaded this file from $fpath
    _semel "$@"
else
    compdef _semel semel
fi
