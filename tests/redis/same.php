<?php
// same: the assertion of the PHP programs.

function same($got, $expected)
{
    if ($got !== $expected) {
        throw new Exception('got ' . json_encode($got) . ', expected ' . json_encode($expected));
    }
}
