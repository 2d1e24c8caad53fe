# Completion of semel for bash. Add this line to ~/.bashrc:
#   eval "$(semel completion bash)"

_semel() {
    local program=${COMP_WORDS[0]/#\~/$HOME} word=${COMP_WORDS[COMP_CWORD]} kind line
    [[ $word == = ]] && word= # bash splits -flag=value into three words
    COMPREPLY=()
    {
        read -r kind
        while IFS= read -r line; do COMPREPLY+=("${line%%$'\t'*}"); done
    } < <("$program" __complete "${COMP_WORDS[@]:1:COMP_CWORD}" 2>/dev/null)
    if [[ $kind == file || $kind == directory ]]; then
        compopt -o filenames 2>/dev/null # bash 3 has no compopt
        while IFS= read -r line; do COMPREPLY+=("$line"); done < <(compgen -A "$kind" -- "$word")
    fi
}

complete -F _semel semel
