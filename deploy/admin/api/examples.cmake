# Writes the C file OUT, with the file FROM as `api_examples_text` (api_examples.h). It runs as a script.
file(READ ${FROM} hex HEX)
string(REGEX REPLACE "(..)" "0x\\1," bytes "${hex}")
file(WRITE ${OUT} "#include \"deploy/admin/api/api_examples.h\"\nconst unsigned char api_examples_text[] = {${bytes}0};\n")
