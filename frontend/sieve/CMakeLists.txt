# Commands and tests are found in cmd/: adding one is adding a file.
pb_library(pb_sieve DIRS frontend/sieve frontend/sieve/syntax frontend/sieve/match frontend/sieve/mail frontend/sieve/compose
           frontend/sieve/engine frontend/sieve/calls
           LINK pb_message pb_base)
pb_table(pb_sieve frontend/sieve/cmd sieve_command sieve_command)
