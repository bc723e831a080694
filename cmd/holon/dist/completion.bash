# bash completion for holon. The program prints one candidate a line, then ":" and Cobra's directive.

__start_holon() {
	local -r failed=1 no_space=2 no_files=4 extensions=8 directories=16
	local line=${COMP_LINE:0:COMP_POINT} words answers answer
	COMPREPLY=()

	# Not COMP_WORDS, which splits --flag=value and image:tag. Nothing on the line is evaluated.
	IFS=$' \t' read -a words <<<"${line//[\"\']/}"
	[[ $line != *[^\\][[:blank:]] ]] || words+=("")
	words=("${words[@]/#\~\//$HOME/}")
	mapfile -t answers < <("${words[0]}" __completeNoDesc "${words[@]:1}" 2>/dev/null)
	((${#answers[@]})) && [[ ${answers[-1]} =~ ^:([0-9]+)$ ]] || return 0
	local directive=${BASH_REMATCH[1]} typed=${words[-1]}
	unset 'answers[-1]'

	((directive & no_space)) && compopt -o nospace
	((directive & no_files)) && compopt +o default
	((directive & directories)) && compopt +o default -o dirnames
	((directive & (failed | extensions | directories))) && return 0

	[[ $typed != -*=* ]] || typed=${typed#*=}
	local kept=${typed%"${typed##*[=:]}"} # bash replaces only what follows the last = or :
	for answer in "${answers[@]}"; do
		[[ $answer != "$typed"* ]] || COMPREPLY+=("${answer#"$kept"}")
	done
}

complete -o default -F __start_holon holon
