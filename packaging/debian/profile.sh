# Completion for holon in a bash that has no bash-completion to load it.
if [ -n "${BASH_VERSION-}" ] && [ -n "${PS1-}" ] && ! shopt -oq posix && [ -r /usr/share/bash-completion/completions/holon ]; then
	. /usr/share/bash-completion/completions/holon
fi
