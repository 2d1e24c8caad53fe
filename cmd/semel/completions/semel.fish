# Completion of semel for fish. Add this line to ~/.config/fish/config.fish:
#   semel completion fish | source

function __semel_complete
    set -l words (commandline -opc)
    set -l word (commandline -ct)
    set -l program (string replace -r '^~' -- $HOME $words[1])
    set -e words[1]
    set -l lines ($program __complete $words "$word" 2>/dev/null)
    switch "$lines[1]"
        case file directory
            # A command without completions gets fish's own file names, also after -flag=.
            complete -C "__semel_no_such_command $word"
        case word
            set -e lines[1]
            string join \n -- $lines
    end
end

complete -c semel -e
complete -c semel -f -a '(__semel_complete)'
